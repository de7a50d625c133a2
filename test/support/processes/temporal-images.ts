/** What the images temporalio/server and temporalio/admin-tools contain, built from Temporal's Go module. */
import { execFile } from "node:child_process";
import { cp, mkdir, readFile, writeFile } from "node:fs/promises";
import { join } from "node:path";
import { promisify } from "node:util";
import { cached } from "../cache.ts";
import { GO_BUILD, goIn, sourcesOf } from "./go-peers.ts";

const MODULE = "go.temporal.io/server";
const PROGRAMS = { server: "temporal-server", "tools/sql": "temporal-sql-tool" };

/** A folder with `bin` and `etc/temporal`, laid out as by the module's Dockerfiles. */
export function buildTemporalImages(): Promise<string> {
  return cached("temporal-images", [GO_BUILD, PROGRAMS, sourcesOf("temporal")], async (root) => {
    console.warn("building Temporal's server, which takes about ten minutes of CPU the first time");
    const [bin, etc] = [join(root, "bin"), join(root, "etc/temporal")];
    for (const folder of [bin, etc]) await mkdir(folder, { recursive: true });
    for (const [main, name] of Object.entries(PROGRAMS))
      await goIn("temporal", [...GO_BUILD, "-o", join(bin, name), `${MODULE}/cmd/${main}`]);
    const source = (await goIn("temporal", ["list", "-m", "-f", "{{.Dir}}", MODULE])).trim();
    await cp(join(source, "schema/postgresql"), join(etc, "schema/postgresql"), { recursive: true });
    await promisify(execFile)("chmod", ["-R", "u+w", etc]); // Go's module cache is read-only
    // Use bash, because the script needs pipefail, which Alpine's sh supports and Debian's does not.
    const entrypoint = await readFile(join(source, "docker/scripts/sh/entrypoint.sh"), "utf8");
    await writeFile(join(etc, "entrypoint.sh"), entrypoint.replace("#!/bin/sh", "#!/bin/bash"), { mode: 0o755 });
  });
}
