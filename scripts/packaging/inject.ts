/**
 * Puts a program into a copy of Node.js. postject runs in a process of its own, because its warnings cannot be turned
 * off.
 */
import { execFile } from "node:child_process";
import { readFile } from "node:fs/promises";
import { promisify } from "node:util";

/** The marker in the Node binary that records whether a blob was injected. See Node's "Single executable" docs. */
const FUSE = "NODE_SEA_FUSE_fce680ab2cc467b6e072b8b5df1996b2";
const RESOURCE = "NODE_SEA_BLOB";

/**
 * Harmless warnings. Node.js finds its ELF note by program header, not section name, and injection breaks any
 * signature.
 */
const EXPECTED = [
  /^warning: Can't find string offset for section name '\.note[.\d]*'$/,
  /^warning: The signature seems corrupted!$/,
];

export const unexpectedLines = (output: string): string[] =>
  output.split(/\r?\n/).filter((line) => line !== "" && !EXPECTED.some((pattern) => pattern.test(line)));

export async function injectBlob(program: string, blobFile: string, platform: string): Promise<void> {
  const { stderr } = await promisify(execFile)(process.execPath, [import.meta.filename, program, blobFile, platform]);
  for (const line of unexpectedLines(stderr)) console.warn(`postject: ${line}`);
}

if (import.meta.main) {
  const [program = "", blobFile = "", platform = ""] = process.argv.slice(2);
  const { inject } = await import("postject");
  await inject(program, RESOURCE, await readFile(blobFile), {
    sentinelFuse: FUSE,
    ...(platform.startsWith("darwin") ? { machoSegmentName: "NODE_SEA" } : {}),
  });
}
