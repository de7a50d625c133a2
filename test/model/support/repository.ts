/** The Git repository of the model tests: one fleet, its policy, and a blueprint with two independent settings. */
import { parse } from "yaml";
import type { GitObject } from "../../../src/domain/gitops/kinds.ts";
import { DEFAULT_LIMITS } from "../../../src/domain/gitops/repository-files.ts";
import { applicable, validateRevision } from "../../../src/domain/gitops/validate.ts";

/** Releases that have a verified archive. Hosts are installed with the first. */
export const VERSIONS = Array.from({ length: 20 }, (_, i) => `0.${160 + i}.0`);
export const INSTALLED = "0.160.0";

export type Config = { batch: number; sampling: number };
export type Wave = { name: string; upTo: number | string; approval?: "required" | "two_person"; bake?: `${number}m` };
export type Policy = {
  waves: Wave[];
  maxConcurrent?: number | string;
  /** Failures that a wave tolerates. Default: none. */
  tolerates?: number;
  onThreshold?: "pause" | "abort" | "rollback";
  onNewChange?: "supersede" | "queue";
  /** Offers are made from 00:00 to 12:00 UTC only. */
  hasWindow?: boolean;
};
/** `emptyFleet`: a second fleet, which selects no host. */
export type Commit = Config & { fleet: string; version: string; policy: Policy; emptyFleet?: string };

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

function policySpec({ tolerates = 0, hasWindow = false, ...policy }: Policy): object {
  return {
    maxConcurrent: "100%",
    healthWait: "1ms",
    targetTimeout: `${TIMEOUT_MINUTES}m`,
    offline: { action: "skip", after: `${OFFLINE_MINUTES}m` },
    failureThreshold: { wave: tolerates },
    maintenanceWindows: hasWindow ? [WINDOW] : [],
    ...policy,
  };
}

const collectorConfig = ({ batch, sampling }: Config): object => ({
  receivers: { otlp: { protocols: { grpc: {} } } },
  processors: { batch: { send_batch_size: batch } },
  exporters: { debug: { sampling_initial: sampling } },
  service: { pipelines: { traces: { receivers: ["otlp"], processors: ["batch"], exporters: ["debug"] } } },
});

const validated = new Map<string, GitObject[]>();

/** The objects of a commit, from the real validator. */
export function objectsOf(commit: Commit): GitObject[] {
  const key = JSON.stringify(commit);
  const objects = validated.get(key) ?? validate(commit);
  validated.set(key, objects);
  return objects;
}

function validate(commit: Commit): GitObject[] {
  const file = (path: string, kind: string, name: string, spec: object) => {
    const bytes = Buffer.from(JSON.stringify({ apiVersion: "myriarch.dev/v1alpha1", kind, metadata: { name }, spec }));
    return { path, mode: "100644", size: bytes.length, bytes };
  };
  const fleet = { selector: {}, blueprint: "base", version: { target: commit.version }, rolloutPolicy: "waves" };
  const files = [
    file("blueprints/base.yaml", "Blueprint", "base", { config: collectorConfig(commit) }),
    file("fleets/fleet.yaml", "Fleet", commit.fleet, fleet),
    file("policies/waves.yaml", "RolloutPolicy", "waves", policySpec(commit.policy)),
  ];
  const selector = { matchLabels: { site: "none" } };
  if (commit.emptyFleet !== undefined)
    files.push(file("fleets/empty.yaml", "Fleet", commit.emptyFleet, { ...fleet, selector }));
  const verdict = validateRevision(files, DEFAULT_LIMITS);
  const objects = applicable(verdict);
  if (objects === undefined) throw new Error(`the commit is invalid: ${JSON.stringify(verdict.issues)}`);
  return objects;
}

type Rendered = {
  processors?: { batch: { send_batch_size: number } };
  exporters: { debug: { sampling_initial: number } };
};
const parsed = new Map<string, Config | null>();

/** The settings in the bytes that a host received. Null: the base configuration, which has none of ours. */
export function readConfig(body: Uint8Array): Config | null {
  const text = Buffer.from(body).toString("utf8");
  if (!parsed.has(text)) {
    const { processors, exporters } = parse(text) as Rendered;
    const config = processors && {
      batch: processors.batch.send_batch_size,
      sampling: exporters.debug.sampling_initial,
    };
    parsed.set(text, config ?? null);
  }
  return parsed.get(text) ?? null;
}

export const isSameConfig = (a: Config | null, b: Config | null): boolean =>
  a?.batch === b?.batch && a?.sampling === b?.sampling;
export const configText = (config: Config | null): string =>
  config === null ? "no configuration" : `batch ${config.batch}, sampling ${config.sampling}`;
