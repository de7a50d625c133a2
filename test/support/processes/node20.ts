/** Node.js 20, the oldest that the client supports, whichever version the machine has. */
import { join } from "node:path";
import { ensureNpmPackage } from "../../../src/embedded/npm-download.mjs";

const PLATFORM = `${process.platform}-${process.arch}`;
const INTEGRITY: Readonly<Record<string, string>> = {
  "linux-x64": "sha512-PeHQM8wAdmHtZA1mBocygZxs5LiUWtsJezQTkBd0iY987KpGrD1O2tVEydvMZiuXceRanxt7rjTnDEBwOPujoQ==",
  "linux-arm64": "sha512-LCXJnNTFiyGuYBw2gZSI5OBFMbkjAPt8sqD/NKrWoE2QmDgSubTqFng6GaNJ9EJ8HpxBMGcWWpbbcs4Vo+CnGg==",
};

export const hasNode20 = PLATFORM in INTEGRITY;

/** Downloads Node.js 20 if necessary, and returns the folder of its executable. */
export async function node20Folder(): Promise<string> {
  const pin = {
    name: `node-${PLATFORM}`,
    version: "20.20.2",
    integrity: INTEGRITY[PLATFORM] ?? "",
    only: ["bin/node"],
  };
  return join(await ensureNpmPackage(pin, console.error), "bin");
}
