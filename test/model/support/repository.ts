/** The Git repository of the model tests: an inventory, and fleets with a policy and two independent settings each. */
import { parse } from "yaml";
import { mayCount } from "../../../src/domain/collector/counting.ts";
import type { GitObject } from "../../../src/domain/gitops/kinds.ts";
import { DEFAULT_LIMITS } from "../../../src/domain/gitops/repository-files.ts";
import { tolerateSecrets } from "../../../src/domain/gitops/tolerated-secrets.ts";
import { applicable, validateRevision } from "../../../src/domain/gitops/validate.ts";

/** Releases that have a verified archive. Hosts are installed with the first. */
export const VERSIONS = Array.from({ length: 40 }, (_, i) => `0.${160 + i}.0`);
export const INSTALLED = "0.160.0";

export type Config = { batch: number; sampling: number; countsServices?: true };
export type Wave = { name: string; upTo: number | string; approval?: "required" | "two_person"; bake?: `${number}m` };
export type Policy = {
  waves: Wave[];
  maxConcurrent?: number | string;
  healthWait?: `${number}m`;
  failureDomain?: "site";
  /** Failures that a wave tolerates. Default: none. */
  tolerates?: number | `${number}%`;
  onThreshold?: "pause" | "abort" | "rollback";
  onNewChange?: "supersede" | "queue";
  /** Offers are made from 00:00 to 12:00 UTC only. */
  hasWindow?: boolean;
  /** `wait` pauses the rollout when a host stays offline. Default: `skip`. */
  offline?: "skip" | "wait";
  /** The check needs a world with `hasFlow`. Without it, the policy opts out of the gate. */
  dataFlow?: { onNoEvidence?: "hold" | "continue"; returnAfter?: string; maxWait?: string; expected?: object[] };
  /** The spec that Git has; the other fields then only tell the oracle what it means. Null: the fleet names no policy. */
  written?: object | null;
};
export type Fleet = Config & {
  fleet: string;
  version: string;
  policy: Policy;
  /** The values of the label `site` that the fleet selects. Default: every host. */
  sites?: string[];
  /** Selectors differ by fleet, even for equal sites. This takes that of another fleet. */
  selectorOf?: string;
  priority?: number;
  isEphemeral?: boolean;
  /** The receiver's address, which may be a reference. */
  endpoint?: string;
  /** The directory of the exporter's queue. Default: it is in memory. */
  queueAt?: string;
  /** Replaces sections of the configuration. It must keep `batch` and `debug`. */
  sections?: object;
  addresses?: string[];
  sendsTo?: string[];
  /** Only marks the object. No rule for teams is checked. */
  team?: string;
  follows?: string | undefined;
};
/** `inventory`: the label `site` by host name. It overrides the host's own attribute. */
export type Git = { fleets: Fleet[]; inventory: Record<string, string> };

export const EDGE: Fleet = { fleet: "edge", version: INSTALLED, batch: 100, sampling: 1, policy: { waves: [] } };

/** The fleet that selects a host, as docs/reference/schema.md describes it. */
export function fleetOf({ fleets, inventory }: Git, host: { name: string; site: string }): Fleet | undefined {
  return fleets
    .filter(({ sites }) => sites?.includes(inventory[host.name] ?? host.site) ?? true)
    .toSorted((a, b) => (b.priority ?? 0) - (a.priority ?? 0) || (a.fleet < b.fleet ? -1 : 1))[0];
}

/** Applies `change` to the fleet `name`. A rename also updates the `follows` of that fleet's followers. */
export const withChange = (fleets: readonly Fleet[], name: string, change: Partial<Fleet>): Fleet[] =>
  fleets.map((one) => ({
    ...one,
    ...(one.follows === name && { follows: change.fleet ?? name }),
    ...(one.fleet === name && change),
  }));

/** A collector with this batch size or a larger one stays healthy but delivers nothing. */
export const LOSSY_BATCH = 900;
export const isLossy = (config: Config | null): boolean => config !== null && config.batch >= LOSSY_BATCH;

export const SOAK_MINUTES = 30;
/** How long a wave waits for an offline host, and a target for progress. */
export const OFFLINE_MINUTES = 10;
export const TIMEOUT_MINUTES = 20;
export const isInWindow = (ms: number): boolean => new Date(ms).getUTCHours() < 12;

const WINDOW = {
  days: ["mon", "tue", "wed", "thu", "fri", "sat", "sun"],
  start: "00:00",
  end: "12:00",
  timezone: "UTC",
};

function policySpec({ written, tolerates = 0, hasWindow = false, offline = "skip", ...policy }: Policy): object {
  if (written !== undefined) return written ?? {};
  return {
    maxConcurrent: "100%",
    healthWait: "1ms",
    targetTimeout: `${TIMEOUT_MINUTES}m`,
    offline: { action: offline, after: `${OFFLINE_MINUTES}m` },
    failureThreshold: { wave: tolerates },
    maintenanceWindows: hasWindow ? [WINDOW] : [],
    dataFlow: false,
    ...policy,
  };
}

const collectorConfig = ({
  batch,
  sampling,
  endpoint,
  queueAt,
}: Config & Pick<Fleet, "endpoint" | "queueAt">): object => ({
  receivers: { otlp: { protocols: { grpc: endpoint === undefined ? {} : { endpoint } } } },
  processors: { batch: { send_batch_size: batch } },
  exporters: { debug: { sampling_initial: sampling, ...(queueAt && { sending_queue: { storage: "file_storage" } }) } },
  ...(queueAt && { extensions: { file_storage: { directory: queueAt } } }),
  service: {
    ...(queueAt && { extensions: ["file_storage"] }),
    pipelines: { traces: { receivers: ["otlp"], processors: ["batch"], exporters: ["debug"] } },
  },
});

const fleetSpec = ({
  fleet,
  selectorOf = fleet,
  version,
  sites,
  priority,
  follows,
  isEphemeral,
  countsServices,
  addresses,
  sendsTo,
  policy,
}: Fleet): object => ({
  // `In` needs at least one value.
  selector: sites
    ? { matchExpressions: [{ key: "site", operator: "In", values: [...sites, `only-${selectorOf}`] }] }
    : {},
  priority,
  addresses,
  sendsTo,
  blueprint: fleet,
  version: { target: version },
  ...(policy.written !== null && { rolloutPolicy: fleet }),
  ...(countsServices && { countServices: {} }),
  ...(isEphemeral && { hosts: { ephemeral: true } }),
  ...(follows !== undefined && { follows: { fleet: follows, soak: `${SOAK_MINUTES}m` } }),
});

const validated = new Map<string, GitObject[]>();

/** The objects of a commit, from the real validator. */
export function objectsOf(commit: Git): GitObject[] {
  const key = JSON.stringify(commit);
  const objects = validated.get(key) ?? validate(commit);
  validated.set(key, objects);
  return objects;
}

function validate({ fleets, inventory }: Git): GitObject[] {
  const file = (path: string, kind: string, name: string, spec: object) => {
    const bytes = Buffer.from(JSON.stringify({ apiVersion: "myriarch.dev/v1alpha1", kind, metadata: { name }, spec }));
    return { path, mode: "100644", size: bytes.length, bytes };
  };
  const files = fleets.flatMap((one) => [
    file(`blueprints/${one.fleet}.yaml`, "Blueprint", one.fleet, {
      config: { ...collectorConfig(one), ...one.sections },
    }),
    file(`fleets/${one.fleet}.yaml`, "Fleet", one.fleet, fleetSpec(one)),
    file(`policies/${one.fleet}.yaml`, "RolloutPolicy", one.fleet, policySpec(one.policy)),
  ]);
  const entries = Object.entries(inventory).map(([host, site]) => ({ host, labels: { site } }));
  if (entries.length > 0) files.push(file("inventory/hosts.yaml", "Inventory", "hosts", { entries }));
  const verdict = validateRevision(files, DEFAULT_LIMITS);
  // Some scenarios check that a secret in Git is not shown.
  const objects = applicable(tolerateSecrets(verdict, () => true));
  if (objects === undefined) throw new Error(`the commit is invalid: ${JSON.stringify(verdict.issues)}`);
  return objects.map((it) => {
    const team = it.kind === "Fleet" ? fleets.find(({ fleet }) => fleet === it.name)?.team : undefined;
    return team === undefined ? it : { ...it, team };
  });
}

type Rendered = {
  processors?: { batch: { send_batch_size: number } };
  exporters: { debug: { sampling_initial: number } };
};
const parsed = new Map<string, Config | null>();

/** The settings in the bytes that a host received. Null for the base configuration, which has neither setting. */
export function readConfig(body: Uint8Array): Config | null {
  const text = Buffer.from(body).toString("utf8");
  if (!parsed.has(text)) {
    const { processors, exporters } = parse(text) as Rendered;
    const config = processors && {
      batch: processors.batch.send_batch_size,
      sampling: exporters.debug.sampling_initial,
      ...(mayCount(text) && { countsServices: true as const }),
    };
    parsed.set(text, config ?? null);
  }
  return parsed.get(text) ?? null;
}

export const isSameConfig = (a: Config | null, b: Config | null): boolean =>
  a?.batch === b?.batch && a?.sampling === b?.sampling && a?.countsServices === b?.countsServices;
export const configText = (config: Config | null): string =>
  config === null ? "no configuration" : `batch ${config.batch}, sampling ${config.sampling}`;
