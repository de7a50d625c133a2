import type { PinnedPackage } from "../src/embedded/npm-download.mjs";

export const NODE_VERSION: string;
export function isRecentNode(version: string): boolean;
export function nodePackage(platform?: string): PinnedPackage | undefined;
export function isPinnedNode(file: string): boolean;
