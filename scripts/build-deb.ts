/** `npm run build:deb [-- FOLDER]`: Debian packages of updater and server, for the architecture of this machine. */
import { execFile, spawnSync } from "node:child_process";
import { chmod, mkdir, mkdtemp, readdir, readFile, rename, rm, writeFile } from "node:fs/promises";
import { basename, join, resolve } from "node:path";
import { fileURLToPath } from "node:url";
import { promisify } from "node:util";
import { writeSum } from "./build-executable.ts";
import { fillServer, fillUpdater, MACHINE, ROOT, UNITS } from "./packaging/deb-contents.ts";

const run = promisify(execFile);
const PACKAGES = {
  updater: { fill: fillUpdater, closed: ["var/lib/myriarch-updater"] },
  server: { fill: fillServer, closed: [] },
};
type Part = keyof typeof PACKAGES;
/** xz at level 1 takes a quarter of the CPU time of its default level, for packages that are about 12% larger. */
const COMPRESSION = { xz: ["-Zxz", "-z1"], none: ["-Znone"] };

/** Makes one package in `folder`; the result is its path. */
export async function buildDeb(part: Part, folder: string, compression: keyof typeof COMPRESSION): Promise<string> {
  await mkdir(folder, { recursive: true });
  const work = await mkdtemp(join(resolve(folder), ".deb-"));
  try {
    const tree = join(work, "tree");
    await PACKAGES[part].fill(tree);
    const name = await writeControl(part, tree);
    // whatever the umask of the builder and of the clone was
    await run("chmod", ["-R", "u=rwX,go=rX,a-s", tree]);
    for (const path of PACKAGES[part].closed) await chmod(join(tree, path), 0o700);
    await run("dpkg-deb", ["--root-owner-group", ...COMPRESSION[compression], "--build", tree, join(work, name)]);
    await rename(join(work, name), join(folder, name));
    return join(folder, name);
  } finally {
    await rm(work, { recursive: true, force: true });
  }
}

/** Writes the folder DEBIAN from what the tree holds; the result is the file name of the package. */
async function writeControl(part: Part, tree: string): Promise<string> {
  const read = (path: string): Promise<string> => readFile(join(ROOT, path), "utf8");
  const { version } = JSON.parse(await read("package.json")) as { version: string };
  const { DEBFULLNAME = "Myriarch maintainers", DEBEMAIL = "root@localhost" } = process.env;
  const fields = {
    Package: `myriarch-${part}`,
    Version: version.replaceAll("-", "~"), // a pre-release sorts before its release
    Architecture: MACHINE?.debian,
    Maintainer: `${DEBFULLNAME} <${DEBEMAIL}>`,
    "Installed-Size": Number.parseInt((await run("du", ["-sk", "--apparent-size", tree])).stdout),
    Section: "admin",
    Priority: "optional",
  };
  const write = (name: string, text: string, mode = 0o644) => writeFile(join(tree, "DEBIAN", name), text, { mode });
  await mkdir(join(tree, "DEBIAN"));
  const head = Object.entries(fields).map(([name, value]) => `${name}: ${value}\n`);
  await write("control", head.join("") + (await read(`deploy/debian/${part}/control`)));
  const conffiles = (await readdir(join(tree, "etc/myriarch"))).toSorted();
  await write("conffiles", conffiles.map((name) => `/etc/myriarch/${name}\n`).join(""));
  const units = (await readdir(join(tree, UNITS))).filter((name) => name.endsWith(".service")).join(" ");
  for (const script of ["postinst", "prerm", "postrm"]) {
    const text = await read(`deploy/debian/${script}`);
    await write(script, text.replaceAll("@PACKAGE@", fields.Package).replaceAll("@UNITS@", units), 0o755);
  }
  return `${fields.Package}_${fields.Version}_${fields.Architecture}.deb`;
}

if (process.argv[1] === fileURLToPath(import.meta.url)) {
  const [folder = join(ROOT, "dist"), ...rest] = process.argv.slice(2);
  if (rest.length > 0 || basename(folder).startsWith("-")) {
    console.error("usage: npm run build:deb [-- FOLDER]");
    process.exit(2);
  }
  if (MACHINE === undefined || spawnSync("dpkg-deb", ["--version"]).status !== 0) {
    console.error("Debian packages are built on Linux (amd64 or arm64) with dpkg-deb: install the package dpkg there");
    process.exit(2);
  }
  for (const part of ["updater", "server"] as const) {
    const path = await buildDeb(part, folder, "xz");
    console.log(`${path} (sha256 ${await writeSum(path)})`);
  }
}
