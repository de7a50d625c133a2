/**
 * A release may have no archive for a rare platform. Those hosts are skipped, so that one of them cannot fail the rollout of
 * all others. A release that is missing altogether fails it.
 */
import type { Platform } from "./asset.ts";

type Build = Platform & { version: string | null };

export const isAmong = (unpublished: readonly Build[], { version, os, arch }: Build): boolean =>
  unpublished.some((it) => it.version === version && it.os === os && it.arch === arch);
