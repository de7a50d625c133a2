/** The kinds of objects in a repository, and their envelope. */
import { z } from "zod";
import { blueprintSpec } from "./kinds/blueprint.ts";
import { executorSpec } from "./kinds/executor.ts";
import { labels, NAME, type Selector } from "./kinds/fields.ts";
import { fleetSpec } from "./kinds/fleet.ts";
import { inventorySpec } from "./kinds/inventory.ts";
import { rolloutPolicySpec } from "./kinds/rollout-policy.ts";
import type { PlainMap } from "./parse/plain-json.ts";

export const KINDS = ["Blueprint", "Fleet", "RolloutPolicy", "Executor", "Inventory"] as const;
export type Kind = (typeof KINDS)[number];

export const SPECS = {
  Blueprint: blueprintSpec,
  Fleet: fleetSpec,
  RolloutPolicy: rolloutPolicySpec,
  Executor: executorSpec,
  Inventory: inventorySpec,
} as const satisfies Record<Kind, z.ZodType>;

export const metadata = z
  .strictObject({
    name: z
      .string()
      .regex(NAME, "must be 1 to 63 lower-case letters, digits and -, and must not start or end with -")
      .meta({
        description:
          "Name of the object, unique per kind. A DNS label: 1 to 63 lower-case " +
          "letters, digits and `-`, not starting or ending with `-`.",
        examples: ["linux-hosts"],
      }),
    description: z.string().optional().meta({ description: "Free-text description of the object." }),
    labels: labels.optional().meta({
      description:
        "Free-text labels. Templates can read a fleet's labels as `.fleet.labels`. Selectors do not use them.",
      examples: [{ team: "edge-ops" }],
    }),
  })
  .meta({ description: "The object's name, description and labels." });
export type Metadata = z.infer<typeof metadata>;

export type SpecOf<K extends Kind> = z.output<(typeof SPECS)[K]>;

type Accepted<K extends Kind> = {
  kind: K;
  name: string;
  metadata: Metadata;
  spec: SpecOf<K>;
  /** Path in the repository and line (from 1) where the object begins. */
  source: { file: string; line: number };
  /**
   * Blueprints only: the empty values that are bare keys (`bareKeysOf`). Absent in snapshots that release 0.1.0 stored.
   */
  bareKeys?: PlainMap[];
  /** Blueprints only: the lines that define each component, by `componentKey`. Absent before release 0.5.0. */
  componentLines?: Record<string, number[]>;
  /** Fleets only. Absent before release 0.7.0, so that a stored snapshot still renders as it did. */
  countsByDefault?: true;
  /**
   * The team of a fleet, or of an inventory that applies to only one team. The server sets this field and the following
   * ones if teams are configured.
   */
  team?: string;
  /** Fleets only. */
  claims?: Claim[];
  /** Fleets only: where the exporters may send data. */
  destinations?: readonly string[];
  /** Inventories only: each entry's rank among the claims. */
  entryRanks?: number[];
  /** Inventories only: the entries that Git has and `spec` lacks, because another team lists their hosts. */
  displacedEntries?: z.output<typeof inventorySpec>["entries"];
};
/** Hosts that a fleet selects, and since when its team has selected them. The lowest rank is the oldest. */
export type Claim = { rank: number; conditions: NonNullable<Selector["matchExpressions"]> };
/** A valid object with its defaults filled in. Durations, shares and versions are still unparsed text. */
export type GitObject = { [K in Kind]: Accepted<K> }[Kind];
export type ObjectOf<K extends Kind> = Extract<GitObject, { kind: K }>;

export type Blueprint = ObjectOf<"Blueprint">;
export type Fleet = ObjectOf<"Fleet">;
export type RolloutPolicy = ObjectOf<"RolloutPolicy">;
export type Executor = ObjectOf<"Executor">;
export type Inventory = ObjectOf<"Inventory">;
