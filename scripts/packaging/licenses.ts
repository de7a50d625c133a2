/** Collects the license texts for an executable: Myriarch, Node.js with its dependencies, and each bundled package. */
import { readdir, readFile } from "node:fs/promises";
import { dirname, join } from "node:path";
import { downloadNode } from "./target-node.ts";

const TEXT_FILE = /^(licen[cs]e|copying|notice)/i;

/** Like `packageLicenses`, plus the license of Node.js. */
export async function licensesOf(root: string, packages: readonly string[]): Promise<string> {
  const node = section(`Node.js ${process.version} and what it contains`, "MIT and others, below", [
    await nodeLicence(root),
  ]);
  return `${await packageLicenses(root, packages)}\n${node}`;
}

/** `packages` are folders below `root`. Throws when one of them declares no license at all. */
export async function packageLicenses(root: string, packages: readonly string[]): Promise<string> {
  const own = await readIfThere(join(root, "LICENSE"));
  const parts = [
    section("myriarch", "Apache-2.0", own === undefined ? [] : [own]),
    ...(await Promise.all(packages.map(async (folder) => await licenceOf(join(root, folder))))),
  ];
  return parts.join("\n");
}

async function licenceOf(folder: string): Promise<string> {
  const { name, version, license } = JSON.parse(await readFile(join(folder, "package.json"), "utf8")) as {
    name: string;
    version: string;
    license?: string;
  };
  const files = (await readdir(folder)).filter((file) => TEXT_FILE.test(file)).toSorted();
  const texts = await Promise.all(files.map(async (file) => await readFile(join(folder, file), "utf8")));
  if (texts.length === 0 && license === undefined) throw new Error(`${name} ${version} declares no license`);
  return section(`${name} ${version}`, license ?? "see below", texts);
}

/** The text that comes with the Node executable; it names OpenSSL, V8, ICU and the others. */
async function nodeLicence(root: string): Promise<string> {
  const machine = `node-${process.platform === "win32" ? "win" : process.platform}-${process.arch}`;
  const folders = [
    join(root, "node_modules/node/node_modules", machine),
    join(root, "node_modules", machine),
    // Official archives and images have it above `bin`, or beside node.exe.
    dirname(dirname(process.execPath)),
    dirname(process.execPath),
  ];
  for (const folder of folders) {
    const text = await readIfThere(join(folder, "LICENSE"));
    if (text?.startsWith("Node.js is licensed") === true) return text;
  }
  // The npm package for Windows has none. The text is the same on every platform.
  return await readFile(join(await downloadNode("linux-x64"), "LICENSE"), "utf8");
}

async function readIfThere(path: string): Promise<string | undefined> {
  return await readFile(path, "utf8").catch((error: NodeJS.ErrnoException) => {
    if (error.code === "ENOENT") return undefined;
    throw error;
  });
}

const section = (title: string, kind: string, texts: readonly string[]): string =>
  [`${"=".repeat(100)}\n${title} (${kind})\n${"=".repeat(100)}`, ...texts.map((text) => text.trim()), ""].join("\n\n");
