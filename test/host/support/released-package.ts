/** The updater's Debian package of release 0.2.0, built by that release's own scripts with today's npm packages. */
import { execFile } from "node:child_process";
import { promisify } from "node:util";
import { cached } from "../../support/cache.ts";
import { CLONE } from "../../support/page-steps.ts";

/** The commit of release 0.2.0. Its package.json still has version 0.1.0, and so does the built package. */
const COMMIT = "199e3118";
const BUILD = `work=$(mktemp -d); trap 'rm -rf "$work"' EXIT
git archive ${COMMIT} | tar -x -C "$work"
ln -s "$PWD/node_modules" "$work"
cd "$work"
"$1" -e 'import("./scripts/build-deb.ts").then((it) => it.buildDeb("updater", "dist", "none"))'
mv dist/*.deb "$2"`;

/** Needs the Git history, which a shallow clone lacks. */
export const buildReleasedPackage = (): Promise<string> =>
  cached("updater-0.2.0-deb", BUILD, (path) =>
    promisify(execFile)("bash", ["-euo", "pipefail", "-c", BUILD, "build", process.execPath, path], { cwd: CLONE }),
  );
