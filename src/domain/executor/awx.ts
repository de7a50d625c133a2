/**
 * What is sent to an AWX job template, and what the responses mean. The requests are in
 * `activities/executor/awx-client`. Free text from AWX is never repeated, because tasks can print anything.
 */

export type LaunchFacts = {
  /** The ID of the job's row, used to find the job in AWX. */
  job: string;
  fleet: string;
  n: number;
  direction: "forward" | "back" | "take_back";
  distribution: string;
  version: string;
  hosts: readonly string[];
  /** The verified archives of the version, by platform. A playbook may install only these. */
  archives: readonly { os: string; arch: string; fileName: string; sha256: string }[];
  params: Record<string, unknown>;
  /** From the Executor object. The server's own variables take precedence. */
  extraVars: Record<string, unknown>;
};

/** Name of the variable that marks a job as ours. */
export const JOB_VARIABLE = "myriarch_job";

/** Variables are flat, so that a survey can ask for them. */
export const extraVarsOf = (it: LaunchFacts): Record<string, unknown> => ({
  ...it.extraVars,
  [JOB_VARIABLE]: it.job,
  myriarch_fleet: it.fleet,
  myriarch_rollout: it.n,
  myriarch_direction: it.direction,
  myriarch_distribution: it.distribution,
  myriarch_version: it.version,
  myriarch_hosts: it.hosts,
  myriarch_archives: it.archives,
  myriarch_params: it.params,
});

/**
 * Hosts report their own names. A name that Ansible could read as `all`, a pattern, a list or a file must never reach a
 * `limit`.
 */
export const isPlainHostName = (name: string): boolean =>
  name.length <= 253 && /^[A-Za-z0-9]([A-Za-z0-9._-]*[A-Za-z0-9])?$/.test(name) && !PATTERNS.has(name.toLowerCase());
const PATTERNS = new Set(["all", "ungrouped"]);

/** `gateway`: Ansible Automation Platform 2.5 and later, which serves the same API under another path. */
export type AwxApi = "awx" | "gateway";
/** A template with job slicing launches a workflow job, which starts one job for each slice of the inventory. */
export type JobKind = "job" | "workflow_job";
export type AwxJobRef = { api: AwxApi; kind: JobKind; id: string };

export type Template = {
  api: AwxApi;
  id: number;
  inventory: number | null;
  asksLimit: boolean;
  asksVariables: boolean;
};

/**
 * Why a template must not be launched, or undefined if it can be. A template that ignores the host limit would run on
 * its whole inventory.
 */
export function whyNotLaunchable(template: Template, name: string): string | undefined {
  const { asksLimit, asksVariables, inventory } = template;
  if (!asksLimit) return `job template ${name} ignores the host limit; enable "Prompt on launch" for Limit`;
  if (!asksVariables) return `job template ${name} ignores variables; enable "Prompt on launch" for Variables`;
  if (inventory === null) return `job template ${name} has no inventory; assign one`;
  return undefined;
}

/**
 * `going`: still running. `done`: the collectors' reports decide the result. `failed`: the job failed, maybe only on
 * some hosts. `broken`: the job had an error or was canceled, which fails every host.
 */
export type JobVerdict = "going" | "done" | "failed" | "broken";
const VERDICTS: Readonly<Record<string, JobVerdict>> = {
  new: "going",
  pending: "going",
  waiting: "going",
  running: "going",
  successful: "done",
  failed: "failed",
  error: "broken",
  canceled: "broken",
};
/** An unknown status counts as running. The job's timeout still applies. */
export const evaluateJob = (status: string): JobVerdict => VERDICTS[status] ?? "going";

export type HostSummary = { host: string; failed: boolean };
/** `isComplete`: AWX has processed every event. It writes the summaries after the job's status. */
export type HostResults = { summaries: readonly HostSummary[]; isComplete: boolean };

/** Whether a host has no result yet, and may still get one. */
export const areResultsPending = (hosts: readonly string[], { summaries, isComplete }: HostResults): boolean =>
  !isComplete && hosts.some((name) => !summaries.some(({ host }) => host === name));

/**
 * The hosts that fail with a job. A failed job may have updated some hosts, and a sliced job fails whenever one slice has
 * no host in the limit. Hosts that succeeded, or whose result never arrived, are left to their collectors' reports.
 */
export function failedHosts(
  verdict: JobVerdict,
  hosts: readonly string[],
  { summaries, isComplete }: HostResults,
): { host: string; because: string }[] {
  if (verdict === "going" || verdict === "done") return [];
  if (verdict === "broken") return hosts.map((host) => ({ host, because: "" }));
  const of = new Map(summaries.map((one) => [one.host, one]));
  return hosts.flatMap((host) => {
    const seen = of.get(host);
    if (seen === undefined) return isComplete ? [{ host, because: "the job has no result for this host" }] : [];
    return seen.failed ? [{ host, because: "the job failed on this host" }] : [];
  });
}

/** The job's page in the web UI of AWX. */
export function jobPage(url: string, { api, kind, id }: AwxJobRef): string {
  const section = api === "gateway" ? "execution" : "#";
  return `${url.replace(/\/+$/, "")}/${section}/jobs/${kind === "job" ? "playbook" : "workflow"}/${id}/output`;
}

/** Extracts names from a launch's 400 response. Its messages are omitted because they may contain values. */
export function namesIn(answer: unknown): string[] {
  if (typeof answer !== "object" || answer === null) return [];
  return Object.entries(answer)
    .flatMap(([field, value]) => {
      const texts = (Array.isArray(value) ? value : [value]).filter((one) => typeof one === "string");
      const quoted = texts.flatMap((text) =>
        Array.from(text.matchAll(/'([A-Za-z_][A-Za-z0-9_]{0,60})'/g), (m) => m[1]),
      );
      const names = quoted.filter((one) => one !== undefined);
      return names.length > 0 ? names.map((name) => `${field}: ${name}`) : [field];
    })
    .filter((text) => /^[a-z_]{1,60}(: [A-Za-z0-9_]+)?$/.test(text))
    .slice(0, 10);
}
