/** The Node.js executable that goes into a build for a given platform. */
import { join } from "node:path";
import { ensureNpmPackage } from "../../src/embedded/npm-download.mjs";
import { isPinnedNode, NODE_VERSION, nodePackage } from "../pinned-node.mjs";

export const TARGETS = ["linux-x64", "linux-arm64", "win32-x64"] as const;
export type Target = (typeof TARGETS)[number];

export const OWN_PLATFORM = `${process.platform}-${process.arch}`;

/** The running Node.js for this platform, and a download of the same version for another. */
export async function nodeFor(target: Target | undefined): Promise<string> {
  if (target === undefined || target === OWN_PLATFORM) return ownNode();
  return join(await downloadNode(target), "bin", target === "win32-x64" ? "node.exe" : "node");
}

/** A Node.js from npm must have the pinned hash. Any other is the builder's own, such as that of a base image. */
export function ownNode(): string {
  if (process.execPath.includes("node_modules") && !isPinnedNode(process.execPath))
    throw new Error(
      `${process.execPath} does not have the pinned hash: delete node_modules, and start the build with npm run`,
    );
  return process.execPath;
}

/** Returns the folder of the unpacked npm package. */
export async function downloadNode(target: Target): Promise<string> {
  const pin = nodePackage(target);
  // The format of an executable's blob changes between versions.
  if (pin === undefined || process.versions.node !== NODE_VERSION)
    throw new Error(`a build for ${target} must run on Node.js ${NODE_VERSION}; start it with npm run`);
  return await ensureNpmPackage(pin, (line) => console.error(line));
}
