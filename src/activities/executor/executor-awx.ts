/** One step of an AWX job: launch it, find an earlier launch, poll it, cancel it, or close it. */
import { failure } from "../../domain/errors.ts";
import {
  areResultsPending,
  extraVarsOf,
  failedHosts,
  isPlainHostName,
  jobPage,
  evaluateJob,
  whyNotLaunchable,
  type HostResults,
  type AwxJobRef,
  type Template,
} from "../../domain/executor/awx.ts";
import { awxTimes, type JobSpec } from "../../domain/executor/executors.ts";
import { nextStep, type Step } from "../../domain/executor/next-step.ts";
import {
  awaitResults,
  beginLaunch,
  endJob,
  failTargets,
  markCancelled,
  markLaunched,
  markSeen,
  postponeJob,
  type Job,
  type JobTarget,
  type TargetFailure,
} from "../../store/offer/executor-work.ts";
import { createAwx, type Awx, type AwxJob } from "./awx-client.ts";
import type { Stepped, Work } from "./executor-deps.ts";
import { ExecutorTrouble, isFinal } from "./executor-http.ts";

type AwxWork = Work<Extract<JobSpec, { type: "awx" }>> & { awx: Awx };

/** After this time, a launch request is assumed lost. The HTTP request itself times out after 15 s. */
const GRACE_MS = 60_000;
/** The poll interval during a hold. */
const HELD_MS = 2_000;
/** Allows for clock skew with AWX. Searching an extra day is cheap. */
const SKEW_MS = 24 * 3_600_000;
/** How long a failed job's results per host are awaited. If AWX loses an event, it never reports them as complete. */
const RESULTS_MS = 5 * 60_000;

export async function stepAwx(work: Work<Extract<JobSpec, { type: "awx" }>>): Promise<Stepped> {
  const { deps, job, targets, spec, secret } = work;
  const awx = createAwx({ http: deps.http, executor: job.executor, spec: spec.awx, token: secret });
  const nowMs = deps.now().getTime();
  const step = nextStep(factsOf(job), targets, nowMs, deps.graceMs ?? GRACE_MS);
  return STEP[step.do]({ ...work, awx }, step as never);
}

const factsOf = ({ state, launchedAt, deadlineAt, cancelledAt, resultsDueAt, nextAt, tries }: Job) => ({
  state,
  launchedMs: launchedAt?.getTime() ?? null,
  deadlineMs: deadlineAt?.getTime() ?? null,
  cancelledMs: cancelledAt?.getTime() ?? null,
  awaitsResults: resultsDueAt !== null,
  nextMs: nextAt?.getTime() ?? null,
  tries,
});

const refOf = ({ externalApi, externalKind, externalId }: Job): AwxJobRef => ({
  api: externalApi,
  kind: externalKind,
  id: externalId ?? "",
});

const AGAIN: Stepped = { do: "again" };
const STEP: { [D in Step["do"]]: (work: AwxWork, step: Extract<Step, { do: D }>) => Promise<Stepped> } = {
  over: async () => ({ do: "over" }),
  wait: async (_work, { untilMs }) => ({ do: "wait", untilMs }),
  drop: async (work) => end(work, null, []),
  launch: (work) => launch(work),
  find,
  look,
  cancel,
};

async function end(
  { deps, job }: AwxWork,
  status: string | null,
  failures: readonly TargetFailure[],
): Promise<Stepped> {
  await endJob(deps.pool, job, { status, failures }, deps.now());
  return { do: "over" };
}

/** A permanent launch error ends the job without touching any host. */
async function launch(work: AwxWork): Promise<Stepped> {
  const { targets } = work;
  try {
    return await tryLaunch(work);
  } catch (error) {
    if (!(error instanceof ExecutorTrouble) || !isFinal(error)) throw error;
    const { code, message } = error.failure;
    return end(
      work,
      null,
      targets.map(({ host }) => ({ host, code, message })),
    );
  }
}

async function tryLaunch(work: AwxWork): Promise<Stepped> {
  const { deps, job, targets, awx, spec } = work;
  // One play per host at a time: a job that is being cancelled may still be running there.
  if (targets.some(({ isNeeded, isBusy }) => isNeeded && isBusy)) return held(work);
  const template = await awx.findTemplate();
  const name = String(spec.awx.jobTemplate);
  const because = whyNotLaunchable(template, name);
  if (because !== undefined)
    throw new ExecutorTrouble(failure("executor_refused", { executor: job.executor, because }), null);
  const hosts = await reachable(work, template);
  if (hosts.length === 0) return AGAIN;
  const sending = await beginLaunch(
    deps.pool,
    job,
    hosts.map(({ host }) => host),
    deps.now(),
  );
  // The offers were closed or put on hold in the meantime.
  if (sending.length === 0) return held(work);
  const limit = hosts.filter(({ host }) => sending.includes(host));
  const launched = await awx.launch(
    template,
    limit.map(({ hostName }) => hostName),
    varsOf(work, limit),
  );
  return took(work, launched);
}

const held = ({ deps }: AwxWork): Stepped => ({ do: "wait", untilMs: deps.now().getTime() + HELD_MS });

/** Returns the needed hosts that are in the AWX inventory, and fails the others with the reason. */
async function reachable({ deps, job, targets, awx }: AwxWork, template: Template): Promise<JobTarget[]> {
  const needed = targets.filter(({ isNeeded, state }) => isNeeded && state === "waiting");
  const named = needed.filter(({ hostName }) => isPlainHostName(hostName));
  const found = await awx.findHosts(
    template,
    named.map(({ hostName }) => hostName),
  );
  const failures = needed.flatMap(({ host, hostName }): TargetFailure[] => {
    const because = !isPlainHostName(hostName)
      ? "Ansible could read the host name as a pattern for several hosts"
      : found.groups.has(hostName)
        ? "the inventory has a group with the same name, so the job would run on the whole group"
        : found.hosts.has(hostName)
          ? undefined
          : "the job template's inventory has no host with this name (names are case-sensitive)";
    if (because === undefined) return [];
    const { code, message } = failure("executor_host_unknown", { executor: job.executor, host: hostName, because });
    return [{ host, code, message }];
  });
  await failTargets(deps.pool, job, failures);
  const out = new Set(failures.map(({ host }) => host));
  return needed.filter(({ host }) => !out.has(host));
}

function varsOf({ job, spec }: AwxWork, hosts: readonly JobTarget[]): Record<string, unknown> {
  const archives = hosts.flatMap(({ os, arch, archive }) => (archive === null ? [] : [{ os, arch, ...archive }]));
  return extraVarsOf({
    job: job.id,
    fleet: job.fleet,
    n: job.n,
    direction: job.direction,
    distribution: job.distribution,
    version: job.version,
    hosts: hosts.map(({ hostName }) => hostName),
    archives: Array.from(new Map(archives.map((one) => [`${one.os}/${one.arch}`, one])).values()),
    params: job.params,
    extraVars: spec.awx.extraVars,
  });
}

async function took({ deps, job, spec }: AwxWork, launched: AwxJob): Promise<Stepped> {
  const now = deps.now();
  const deadline = new Date(now.getTime() + awxTimes(spec.awx).timeoutMs);
  await markLaunched(deps.pool, job, { ...launched, deadline }, now);
  deps.log.info(
    { job: job.id, executor: job.executor, awxJob: launched.id, rollout: `${job.fleet}/${job.n}` },
    "AWX job launched",
  );
  return AGAIN;
}

/** Searches AWX for the job of a launch request whose outcome is unknown. */
async function find(work: AwxWork, step: Extract<Step, { do: "find" }>): Promise<Stepped> {
  const { deps, job, awx } = work;
  const template = await awx.findTemplate();
  const since = new Date((job.launchedAt ?? deps.now()).getTime() - SKEW_MS);
  const [first, ...others] = await awx.findLaunched(template, job.id, since);
  // A delayed request and its retry may both have launched a job. Keep the first, and cancel the rest.
  for (const other of others) if (evaluateJob(other.status) === "going") await awx.cancel(other);
  if (first !== undefined) return took(work, first);
  if (step.otherwise === "drop") return end(work, null, []);
  if (step.otherwise === "relaunch") return launch(work);
  const nextAt = new Date(deps.now().getTime() + HELD_MS);
  await postponeJob(deps.pool, job, nextAt);
  return { do: "wait", untilMs: nextAt.getTime() };
}

async function look(work: AwxWork): Promise<Stepped> {
  const { deps, job, awx, spec } = work;
  const status = await awx.readStatus(refOf(job));
  if (status === undefined) return close(work, "deleted");
  const verdict = evaluateJob(status);
  if (verdict === "done") return end(work, status, []);
  if (verdict === "failed") return collectResults(work, status);
  if (verdict === "broken") return close(work, status);
  const now = deps.now();
  const { pollMs, timeoutMs } = awxTimes(spec.awx);
  const nextAt = new Date(now.getTime() + pollMs);
  const begins = status === "running" && job.externalStatus !== "running" && job.cancelledAt === null;
  await markSeen(deps.pool, job, status, nextAt, begins ? new Date(now.getTime() + timeoutMs) : undefined);
  return { do: "wait", untilMs: nextAt.getTime() };
}

/** Closes a failed job once AWX has reported on which hosts it failed. */
async function collectResults(work: AwxWork, status: string): Promise<Stepped> {
  const { deps, job, targets, awx, spec } = work;
  const results = await awx.readResults(refOf(job));
  const nowMs = deps.now().getTime();
  const dueAt = job.resultsDueAt ?? new Date(nowMs + RESULTS_MS);
  const needed = targets.filter(({ isNeeded }) => isNeeded).map(({ hostName }) => hostName);
  if (!areResultsPending(needed, results) || nowMs >= dueAt.getTime()) return close(work, status, results);
  const nextAt = new Date(nowMs + awxTimes(spec.awx).pollMs);
  await awaitResults(deps.pool, job, status, nextAt, dueAt);
  return { do: "wait", untilMs: nextAt.getTime() };
}

const NO_RESULTS: HostResults = { summaries: [], isComplete: true };

/** Closes a failed job. For hosts on which it succeeded, the collectors' reports decide. */
async function close(work: AwxWork, status: string, results = NO_RESULTS): Promise<Stepped> {
  const { job, targets, spec } = work;
  const ref = refOf(job);
  const how = status === "deleted" ? "was deleted in AWX" : `ended with status ${status}`;
  const handed = targets.filter(({ state }) => state === "handed");
  const bad = failedHosts(
    status === "deleted" ? "broken" : evaluateJob(status),
    handed.map(({ hostName }) => hostName),
    results,
  );
  const failures = bad.flatMap(({ host: name, because }): TargetFailure[] => {
    const found = handed.find(({ hostName }) => hostName === name);
    const why = `${how}${because === "" ? "" : `, ${because}`}; see ${jobPage(spec.awx.url, ref)}`;
    const { code, message } = failure("executor_job_failed", {
      executor: job.executor,
      job: `job ${ref.id}`,
      because: why,
    });
    return found === undefined ? [] : [{ host: found.host, code, message }];
  });
  return end(work, status, failures);
}

async function cancel(work: AwxWork, { because }: Extract<Step, { do: "cancel" }>): Promise<Stepped> {
  const { deps, job, targets, awx, spec } = work;
  const ref = refOf(job);
  if (because === "too_long") {
    const why = `took longer than ${spec.awx.timeout ?? "1h"} and was cancelled; see ${jobPage(spec.awx.url, ref)}`;
    const { code, message } = failure("executor_job_failed", {
      executor: job.executor,
      job: `job ${ref.id}`,
      because: why,
    });
    const handed = targets.filter(({ state }) => state === "handed");
    await failTargets(
      deps.pool,
      job,
      handed.map(({ host }) => ({ host, code, message })),
    );
  }
  const fields = { job: job.id, executor: job.executor, awxJob: ref.id, because };
  try {
    await awx.cancel(ref);
    deps.log.info(fields, "AWX job cancelled");
  } catch (error) {
    if (!(error instanceof ExecutorTrouble) || !isFinal(error)) throw error;
    // Keep watching for the job's end anyway.
    deps.log.warn({ ...fields, err: error.failure }, "AWX refused to cancel the job");
  }
  await markCancelled(deps.pool, job, deps.now());
  return AGAIN;
}
