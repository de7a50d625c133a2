/**
 * Which executor installs versions on a fleet's hosts (docs/guides/executors.md). Behavior that depends on the executor
 * type is kept in exhaustive tables, so a new type does not compile until it has every entry.
 */
import { durationMs } from "../gitops/duration.ts";
import type { Executor, Fleet, GitObject } from "../gitops/kinds.ts";

export type ExecutorSpec = Executor["spec"];
export type ExecutorType = ExecutorSpec["type"];
export type AwxSpec = NonNullable<ExecutorSpec["awx"]>;
export type WebhookSpec = NonNullable<ExecutorSpec["webhook"]>;

/** The executor that a fleet names. `spec` is null if the applied revision has no Executor with that name. */
export type FleetExecutor = { name: string; spec: ExecutorSpec | null; params: Record<string, unknown> };
/** The default executor. */
export const UPDATER: FleetExecutor = { name: "updater", spec: { type: "updater" }, params: {} };

/** Finds a fleet's executor among a revision's objects. */
export function executorOf(objects: readonly GitObject[], { spec: { update } }: Fleet): FleetExecutor {
  const { executor: name = UPDATER.name, params } = update;
  const found = objects.find((it): it is Executor => it.kind === "Executor" && it.name === name);
  return namedExecutor({ name, spec: found?.spec ?? null, params });
}

/** Falls back to the built-in updater if the name is `updater` and the revision has no Executor with that name. */
export const namedExecutor = (it: FleetExecutor): FleetExecutor =>
  it.spec === null && it.name === UPDATER.name ? { ...UPDATER, params: it.params } : it;

/**
 * How a version is installed. `updater`: by an offer to the host's updater. `job`: by an external system. `none`: the
 * executor is unusable, so the rollout waits and shows the reason.
 */
export type Carrier =
  | { kind: "updater" }
  | { kind: "job"; executor: FleetExecutor; job: JobSpec }
  | { kind: "none"; because: string };
export type CarrierKind = Carrier["kind"];
export type JobSpec = { type: "awx"; awx: AwxSpec } | { type: "webhook"; webhook: WebhookSpec };

/** A missing or incomplete executor yields `none`. It must never fall back to the updater. */
export function carrierOf(executor: FleetExecutor): Carrier {
  const { name, spec } = executor;
  if (spec === null) return { kind: "none", because: `the repository has no Executor ${name}` };
  if (spec.type === "updater") return { kind: "updater" };
  const job = jobSpecOf(spec);
  if (job === null) return { kind: "none", because: `Executor ${name} has no ${spec.type} section` };
  return { kind: "job", executor, job };
}

/** Null if the executor's type runs no jobs, or if the section for its type is missing. */
export function jobSpecOf({ type, awx, webhook }: ExecutorSpec): JobSpec | null {
  if (type === "awx") return awx === undefined ? null : { type, awx };
  if (type === "webhook") return webhook === undefined ? null : { type, webhook };
  return null;
}

/** Whether the host needs a linked, connected updater. */
export const NEEDS_UPDATER: Record<CarrierKind, boolean> = { updater: true, job: false, none: false };

const DEFAULTS = { awxPoll: "10s", awxTimeout: "1h", webhookTimeout: "10s", webhookRetries: 5 } as const;

export const awxTimes = ({ pollInterval, timeout }: AwxSpec): { pollMs: number; timeoutMs: number } => ({
  pollMs: durationMs(pollInterval ?? DEFAULTS.awxPoll),
  timeoutMs: durationMs(timeout ?? DEFAULTS.awxTimeout),
});

/** The timeout of one webhook request, and the maximum number of tries including the first. */
export const webhookLimits = ({ timeout, retries }: WebhookSpec): { timeoutMs: number; mostTries: number } => ({
  timeoutMs: durationMs(timeout ?? DEFAULTS.webhookTimeout),
  mostTries: (retries ?? DEFAULTS.webhookRetries) + 1,
});

export type SecretName = { kind: "env" | "file"; name: string };
/** The secret that a job needs. The schema requires either a variable or a file, but not both. */
export function secretNameOf(job: JobSpec): SecretName {
  const [env, file] =
    job.type === "awx" ? [job.awx.tokenEnv, job.awx.tokenFile] : [job.webhook.secretEnv, job.webhook.secretFile];
  return env === undefined ? { kind: "file", name: file ?? "" } : { kind: "env", name: env };
}
