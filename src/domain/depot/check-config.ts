/**
 * Decides whether a configuration may replace a depot's current one.
 *
 * Repeating a configuration changes nothing. A different set needs a higher generation, and a lower one is refused,
 * as is a configuration of another installation.
 *
 * An unreadable configuration is an error, not the same as having none: the depot then accepts one of its own epoch
 * and deletes nothing until the next higher generation. So does a depot that has files but no configuration. Only an
 * empty depot accepts a first configuration without knowing its epoch.
 */
import type { DetailOf } from "../errors.ts";

export type StoredConfig =
  /**
   * The configuration is readable. `digest` identifies its set. `keepUpTo` is set while a newer one may have been lost
   * with a disk.
   */
  | { kind: "known"; epoch: string; generation: number; digest: string; keepUpTo?: number | undefined }
  /** No disk has a configuration. `epoch` is the installation that the depot belongs to, if known. */
  | { kind: "none"; epoch?: string | undefined; hasFiles: boolean }
  /**
   * A configuration exists but is unreadable. If disks have configurations of different installations, `epoch` is
   * absent.
   */
  | { kind: "unreadable"; path: string; epoch?: string | undefined };

export type ProposedConfig = {
  epoch: string;
  generation: number;
  digest: string;
  /** Identifies the list of pinned artifacts, if the configuration has one. */
  heldDigest?: string | undefined;
};

export type ConfigVerdict =
  | { do: "keep" }
  /** Nothing is deleted while the generation is not above `keepUpTo`. */
  | { do: "accept"; keepUpTo?: number }
  | { do: "refuse"; code: "depot_generation"; detail: DetailOf<"depot_generation"> }
  | { do: "refuse"; code: "depot_epoch"; detail: DetailOf<"depot_epoch"> }
  | { do: "refuse"; code: "depot_config_unreadable"; detail: DetailOf<"depot_config_unreadable"> };

export function checkDepotConfig(held: StoredConfig, next: ProposedConfig): ConfigVerdict {
  if (held.epoch !== undefined && held.epoch !== next.epoch)
    return { do: "refuse", code: "depot_epoch", detail: { sent: next.epoch, current: held.epoch } };
  if (held.kind === "known") return checkAgainstKnown(held, next);
  if (held.kind === "none" && !held.hasFiles) return { do: "accept" };
  if (held.epoch !== undefined) return { do: "accept", keepUpTo: next.generation };
  const path = held.kind === "unreadable" ? held.path : "(none, but there are files)";
  return { do: "refuse", code: "depot_config_unreadable", detail: { path } };
}

function checkAgainstKnown(held: StoredConfig & { kind: "known" }, next: ProposedConfig): ConfigVerdict {
  if (next.generation < held.generation) return stale(next.generation, held.generation);
  if (next.generation === held.generation)
    return next.digest === held.digest ? { do: "keep" } : stale(next.generation, held.generation);
  const stillKept = held.keepUpTo !== undefined && next.generation <= held.keepUpTo;
  return stillKept ? { do: "accept", keepUpTo: held.keepUpTo as number } : { do: "accept" };
}

const stale = (sent: number, current: number): ConfigVerdict => ({
  do: "refuse",
  code: "depot_generation",
  detail: { sent, current },
});
