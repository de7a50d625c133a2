/** The one description of each system package. The .deb and the .rpm are both made from it. */
import { chmod, mkdir, mkdtemp, readdir, readFile, rename, rm } from "node:fs/promises";
import { basename, join, resolve } from "node:path";
import type { BuildExecutable } from "../build-executable.ts";
import { fillServer, fillUpdater, ROOT, UNITS, type Machine } from "./deb-contents.ts";
import { normalizeModes } from "./modes.ts";

const PACKAGES = {
  updater: { fill: fillUpdater, closed: ["var/lib/myriarch-updater"] },
  server: { fill: fillServer, closed: [] },
};
export type Part = keyof typeof PACKAGES;
/** Tests skip xz. */
export type Compression = "xz" | "none";

export type Description = {
  name: string;
  version: string;
  maintainer: string;
  /** `Depends` and `Description`, in Debian's syntax. */
  control: string;
  /** The maintainer scripts, which expect dpkg's arguments. */
  scripts: Record<"postinst" | "prerm" | "postrm", string>;
  /** The package whose removal runs `postinst triggered`. Its program is in /usr/bin, and has the same name. */
  watches: string | undefined;
  units: string[];
  /** The package's files, with their final modes. */
  tree: string;
};

/**
 * Makes one package in `folder`, and returns its path. `pack` writes it below `work`, and returns that path. Tests pass a
 * `build` that reuses the updater's executable.
 */
export async function buildPackage(
  part: Part,
  folder: string,
  { build, machine }: { build: BuildExecutable | undefined; machine: Machine | undefined },
  pack: (description: Description, work: string) => Promise<string>,
): Promise<string> {
  await mkdir(folder, { recursive: true });
  const work = await mkdtemp(join(resolve(folder), ".package-"));
  try {
    const tree = join(work, "tree");
    await PACKAGES[part].fill(tree, build, machine);
    normalizeModes(tree);
    for (const path of PACKAGES[part].closed) await chmod(join(tree, path), 0o700);
    const packed = await pack(await describe(part, tree), work);
    await rename(packed, join(folder, basename(packed)));
    return join(folder, basename(packed));
  } finally {
    await rm(work, { recursive: true, force: true });
  }
}

async function describe(part: Part, tree: string): Promise<Description> {
  const read = (path: string): Promise<string> => readFile(join(ROOT, path), "utf8");
  const { version } = JSON.parse(await read("package.json")) as { version: string };
  const { DEBFULLNAME = "Myriarch maintainers", DEBEMAIL = "root@localhost" } = process.env;
  const name = `myriarch-${part}`;
  const units = (await readdir(join(tree, UNITS))).filter((file) => file.endsWith(".service"));
  const adopted = await read("deploy/debian/adopted.sh");
  const script = async (file: string): Promise<string> =>
    (await read(`deploy/debian/${file}`))
      .replace("@ADOPTED@", () => adopted)
      .replaceAll("@PACKAGE@", name)
      .replaceAll("@UNITS@", units.join(" "));
  return {
    name,
    version: version.replaceAll("-", "~"), // a pre-release sorts before its release
    maintainer: `${DEBFULLNAME} <${DEBEMAIL}>`,
    control: await read(`deploy/debian/${part}/control`),
    scripts: { postinst: await script("postinst"), prerm: await script("prerm"), postrm: await script("postrm") },
    watches: part === "updater" ? "opampsupervisor" : undefined,
    units,
    tree,
  };
}
