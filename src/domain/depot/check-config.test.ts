import { expect, test } from "vitest";
import { checkDepotConfig, type StoredConfig, type ConfigVerdict, type ProposedConfig } from "./check-config.ts";

const OURS = "018f0000-0000-7000-8000-000000000001";
const THEIRS = "018f0000-0000-7000-8000-000000000002";
const next = (generation: number, digest = "same", epoch = OURS): ProposedConfig => ({ epoch, generation, digest });
const known = (generation: number, keepUpTo?: number): StoredConfig => ({
  kind: "known",
  epoch: OURS,
  generation,
  digest: "same",
  keepUpTo,
});
const unreadable = (epoch?: string): StoredConfig => ({ kind: "unreadable", path: "/d", epoch });
const outcome = (judgement: ConfigVerdict): string =>
  judgement.do === "refuse"
    ? judgement.code
    : judgement.do === "accept" && judgement.keepUpTo !== undefined
      ? `accept, deletes nothing up to ${judgement.keepUpTo}`
      : judgement.do;

test.each<[string, StoredConfig, ProposedConfig, string]>([
  // Every combination of generation and artifact set, from the same installation.
  ["an older generation, same set", known(3), next(2), "depot_generation"],
  ["an older generation, other set", known(3), next(2, "other"), "depot_generation"],
  ["the same generation, same set", known(3), next(3), "keep"],
  ["the same generation, other set", known(3), next(3, "other"), "depot_generation"],
  ["a newer generation, same set", known(3), next(4), "accept"],
  ["a newer generation, other set", known(3), next(4, "other"), "accept"],
  // Another installation is refused at any generation.
  ["a foreign epoch with a higher generation", known(3), next(100, "other", THEIRS), "depot_epoch"],
  ["a foreign epoch with the same generation and set", known(3), next(3, "same", THEIRS), "depot_epoch"],
  [
    "a foreign epoch at an empty node that remembers its own",
    { kind: "none", epoch: OURS, hasFiles: false },
    next(9, "x", THEIRS),
    "depot_epoch",
  ],
  ["a foreign epoch at an unreadable node", unreadable(OURS), next(9, "x", THEIRS), "depot_epoch"],
  // first configurations
  ["the first one on a depot without files", { kind: "none", hasFiles: false }, next(7), "accept"],
  [
    "the first one on a depot with files and a known epoch",
    { kind: "none", epoch: OURS, hasFiles: true },
    next(7),
    "accept, deletes nothing up to 7",
  ],
  [
    "the first one on a depot with files and no epoch",
    { kind: "none", hasFiles: true },
    next(7),
    "depot_config_unreadable",
  ],
  // An unreadable configuration is not treated as a missing one.
  [
    "the depot's own epoch, while its stored configuration is unreadable",
    unreadable(OURS),
    next(1),
    "accept, deletes nothing up to 1",
  ],
  [
    "any epoch, while the stored configuration is unreadable and the epoch is unknown",
    unreadable(),
    next(5),
    "depot_config_unreadable",
  ],
  // Only a higher generation allows deletions again.
  ["the same one again while deletions are suspended", known(5, 5), next(5), "keep"],
  ["the next higher generation while deletions are suspended", known(5, 5), next(6), "accept"],
])("decides whether to accept a configuration: %s [R12][R14][D4][D17]", (_, held, proposed, expected) => {
  expect(outcome(checkDepotConfig(held, proposed))).toBe(expected);
});
