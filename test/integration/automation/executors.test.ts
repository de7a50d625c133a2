/** External executors, with a mock AWX and a real webhook receiver: handover, completion and worker kills. */
import { spawn, type ChildProcess } from "node:child_process";
import { createHmac } from "node:crypto";
import { createInterface } from "node:readline";
import { fileURLToPath } from "node:url";
import { WorkflowNotFoundError } from "@temporalio/client";
import { afterAll, afterEach, beforeAll, beforeEach, describe, expect, test, vi } from "vitest";
import { pokeReconcile } from "../../../src/activities/start-workflows.ts";
import { CHANNELS } from "../../../src/domain/channels.ts";
import { SPECS, type GitObject } from "../../../src/domain/gitops/kinds.ts";
import { notify } from "../../../src/store/database.ts";
import { WORKFLOW_IDS } from "../../../src/temporal/messages.ts";
import { createAwxServer, type AwxServer, type StandInJob } from "../../support/fakes/awx-server.ts";
import type { ExecutorWorkerInput } from "../../support/processes/executor-worker.ts";
import { ownServices } from "../../support/own-services.ts";
import { createWebReceiver, type WebReceiver } from "../../support/fakes/receivers.ts";
import {
  applySnapshot,
  createRolloutWorld,
  objectsFor,
  waitsForLeader,
  withLeader,
  type World,
} from "../../support/worlds/rollout-world.ts";
import { putArtifact } from "../../support/fakes/row-hosts.ts";
import { bundleOf } from "../../support/workflows/bundles.ts";
import { configureHosts } from "../../support/rows/configure-hosts.ts";
import { killWorker } from "../../support/processes/kill-worker.ts";
import { mentioning } from "../../support/mentioning.ts";
import { forgetAbsent, registerProcess } from "../../../src/store/stops/api-processes.ts";

const PROGRAM = fileURLToPath(new URL("../../support/processes/executor-worker.ts", import.meta.url));
const HOOK_SECRET = "marked-hook-secret";

/** Longer than all the waits of one test together. */
vi.setConfig({ testTimeout: 500_000 });

let world: World;
let awx: AwxServer;
let hook: WebReceiver;
/** The only running worker. Tests reuse it unless they need one with other settings. */
let worker: ChildProcess | undefined;
/** True if the worker has no hold point and may use every secret. */
let isPlain = false;
let lines: string[];
let commits = 0;

beforeAll(async () => {
  world = await createRolloutWorld();
  for (const version of ["0.160.0", "0.161.0"]) await putArtifact(world.pool, version);
  [awx, hook] = await Promise.all([createAwxServer(), createWebReceiver()]);
});
beforeEach(async () => {
  await world.begin();
  awx.reset(["h0", "h1", "h2"]);
  hook.reset();
  lines = [];
});
afterEach(endJobs);
afterAll(async () => {
  await endWorker();
  await Promise.all([awx.close(), hook.close()]);
  await world.close();
});

/** Ends this test's jobs and waits for their workflows, so that the next test's worker does not pick them up. */
async function endJobs(): Promise<void> {
  const { rows } = await world.pool.query<{ id: string }>(
    "update executor_jobs set state = 'ended', ended_at = now() where ended_at is null returning id",
  );
  for (const { id } of rows) {
    await notify(world.pool, CHANNELS.offers, id);
    const { workflow } = world.client;
    await workflow.result(WORKFLOW_IDS.executorJob(id)).catch((error: unknown) => {
      if (!(error instanceof WorkflowNotFoundError)) throw error; // the workflow had not started yet
    });
  }
}

type Hold = ExecutorWorkerInput["hold"];
const rulesOf = (): ExecutorWorkerInput["rules"] => [
  { kind: "env", name: "AWX_TOKEN", urlPrefixes: [awx.url] },
  { kind: "env", name: "HOOK_SECRET", urlPrefixes: [hook.url] },
];

/** Ensures that a worker with default settings runs, replacing a special one from an earlier test. */
async function ensureWorker(): Promise<void> {
  if (worker === undefined || !isPlain) await startWorker();
}

async function endWorker(): Promise<void> {
  const ended = worker;
  worker = undefined;
  if (ended !== undefined) await killWorker(world.client, ended);
}

/** Kills the running worker and starts a new one. */
async function startWorker(hold?: Hold, rules?: ExecutorWorkerInput["rules"]): Promise<ChildProcess> {
  await endWorker();
  isPlain = hold === undefined && rules === undefined;
  const { temporalAddress: address } = ownServices();
  const input: ExecutorWorkerInput = {
    databaseUrl: world.database.url,
    address,
    namespace: world.client.options.namespace,
    codePath: (await bundleOf()).codePath,
    rules: rules ?? rulesOf(),
    graceMs: 3_000,
    hold,
  };
  const child = spawn(process.execPath, [PROGRAM, JSON.stringify(input)], {
    env: { ...process.env, AWX_TOKEN: awx.token, HOOK_SECRET: HOOK_SECRET },
    stdio: ["ignore", "pipe", "inherit"],
  });
  worker = child;
  const reader = createInterface({ input: child.stdout });
  reader.on("line", (line) => lines.push(line));
  await untilLine(child, "ready");
  return child;
}

const untilLine = (child: ChildProcess, wanted: string): Promise<void> =>
  new Promise((resolve, reject) => {
    const reader = createInterface({ input: child.stdout ?? process.stdin });
    reader.on("line", (line) => line === wanted && resolve());
    child.once("exit", (code) => reject(new Error(`the worker ended with ${code} before "${wanted}"`)));
  });

async function commit(
  version: string,
  spec: unknown,
  policy: Record<string, unknown> = {},
  change = (objects: GitObject[]) => objects,
): Promise<void> {
  commits += 1;
  const executor = SPECS.Executor.parse(spec);
  // A killed worker's activities take ten seconds or more to time out. Hosts must not time out meanwhile.
  const patient = { targetTimeout: "10m", ...policy };
  const objects: GitObject[] = [
    ...objectsFor(world.fleet, version, patient, { update: { executor: "other", params: { ticket: "T1" } } }, {}),
    {
      kind: "Executor",
      name: "other",
      metadata: { name: "other" },
      source: { file: "executors/other.yaml", line: 1 },
      spec: executor,
    },
  ];
  await configureHosts(world.pool, objects);
  const id = commits.toString(16).padStart(40, "0");
  await applySnapshot(world.pool, id, change(objects));
  await pokeReconcile(world.client, `snapshot ${id}`);
}

const awxSpec = (more: Record<string, unknown> = {}) => ({
  type: "awx",
  awx: { url: awx.url, jobTemplate: "install-otelcol", tokenEnv: "AWX_TOKEN", pollInterval: "300ms", ...more },
});
const hookSpec = (more: Record<string, unknown> = {}) => ({
  type: "webhook",
  webhook: { url: `${hook.url}/deploy`, secretEnv: "HOOK_SECRET", timeout: "60s", ...more },
});

/** Adds hosts without an updater, because the executor installs their version. */
const addHosts = async (...names: string[]): Promise<void> => {
  for (const name of names) await world.hosts.add(name, "0.160.0", { updater: false });
};

/** Makes the host's collector report a healthy start with this version, as after an external install. */
async function arrives(name: string, version: string): Promise<void> {
  world.hosts.find(name).version = version;
  const start = (BigInt(Date.now()) * 1_000_000n).toString();
  await world.hosts.set(name, { version, healthy: true, healthy_since: new Date(), start_time_nanos: start });
}

/** Simulates an AWX job that installs the version on each host in its limit, and succeeds. */
const installs = async (job: StandInJob): Promise<void> => {
  job.status = "running";
  for (const name of job.limit.split(",")) {
    await arrives(name, String(job.extraVars["myriarch_version"]));
    job.hosts.set(name, "ok");
  }
  job.status = "successful";
};

const phases = async (n = 1) =>
  Object.fromEntries((await world.targets(n)).map((it) => [it.hostName, it.attempts.at(-1)?.phase]));
const lastOf = async (name: string, n = 1) =>
  (await world.targets(n)).find(({ hostName }) => hostName === name)?.attempts.at(-1);
/** Long enough for the activities of a killed worker to time out and be retried. */
const PATIENCE_MS = 200_000;
const ended = (name: string) =>
  world.until(
    `the attempt of ${name} has ended`,
    async () => {
      const attempt = await lastOf(name);
      return attempt?.finishedAt != null && attempt;
    },
    PATIENCE_MS,
  );

const succeeds = () =>
  world.until(
    "it has succeeded",
    async () => {
      const found = await world.rollout(1).catch(() => undefined);
      return found?.state === "succeeded";
    },
    PATIENCE_MS,
  );

/** Runs that had closed when their histories were searched. */
const searched = new Set<string>();
/** Asserts that database rows, worker output and workflow histories contain no secret. */
async function expectNoSecrets(): Promise<void> {
  const { rows } = await world.pool.query<{ text: string }>(
    `select coalesce(string_agg(to_jsonb(x)::text, ' '), '') as text from (
       select to_jsonb(j) as row from executor_jobs j union all select to_jsonb(t) from executor_targets t
       union all select to_jsonb(a) from attempts a union all select to_jsonb(u) from audit u
       union all select to_jsonb(e) from events e) x`,
  );
  const histories: string[] = [];
  for await (const { workflowId, runId, closeTime } of world.client.workflow.list()) {
    if (searched.has(runId)) continue;
    histories.push(JSON.stringify(await world.client.workflow.getHandle(workflowId, runId).fetchHistory()));
    if (closeTime !== undefined) searched.add(runId);
  }
  for (const text of [rows[0]?.text ?? "", lines.join("\n"), histories.join("\n")])
    for (const secret of [awx.token, HOOK_SECRET, "marked-output"]) {
      expect(text).not.toContain(secret);
      expect(text).not.toContain(Buffer.from(secret).toString("base64").slice(0, -3));
    }
}

describe("AWX", () => {
  test("a wave's ready hosts share one job, and succeed on their collectors' reports", async () => {
    await addHosts("h0", "h1");
    awx.play = installs;
    await ensureWorker();
    await commit("0.161.0", awxSpec({ extraVars: { change: "standard", myriarch_version: "9.9.9" } }));
    await succeeds();
    const [job] = awx.jobs;
    // There are two jobs if one host was still receiving its first configuration.
    expect(awx.jobs.flatMap(({ limit }) => limit.split(",")).toSorted()).toEqual(["h0", "h1"]);
    expect(job?.extraVars).toMatchObject({
      change: "standard",
      myriarch_fleet: world.fleet,
      myriarch_rollout: 1,
      myriarch_direction: "forward",
      myriarch_distribution: "otelcol-contrib",
      myriarch_version: "0.161.0",
      myriarch_params: { ticket: "T1" },
      myriarch_archives: [{ os: "linux", arch: "amd64", fileName: "otelcol-contrib_0.161.0_linux_amd64.tar.gz" }],
    });
    // The mock collectors can report success before the launch is written to the audit log.
    const rows = await world.until("the launch is on record", async () => {
      const found = await world.pool.query(
        "select detail from audit where action = 'executor.launch' and object = $1 order by detail->>'job'",
        [`rollout/${world.fleet}/1`],
      );
      return found.rows.length === awx.launches() && found.rows;
    });
    expect(rows[0]).toMatchObject({ detail: { executor: "other", job: "100", version: "0.161.0" } });
    await expectNoSecrets();
  });

  test("a successful job is not a success if the collector still runs the old version [U6][V41]", async () => {
    await addHosts("h0");
    awx.play = async (job) => {
      job.hosts.set("h0", "ok");
      job.status = "successful";
    };
    await ensureWorker();
    await commit("0.161.0", awxSpec());
    await world.until("its job has ended", async () => (await jobRows())[0]?.state === "ended");
    // The host's timeout starts when its job ends.
    await world.pool.query("update executor_jobs set ended_at = ended_at - interval '10 minutes' where fleet = $1", [
      world.fleet,
    ]);
    await notify(world.pool, CHANNELS.agents);
    const attempt = await ended("h0");
    expect(attempt).toMatchObject({ phase: "failed", failureClass: "timeout" });
    expect(attempt.error).toEqual(mentioning(100, "other", "0.160.0"));
  });

  test("a failed job immediately fails the hosts without a good result; the collectors decide for the others", async () => {
    await addHosts("h0", "h1", "h2");
    awx.play = async (job) => {
      job.hosts.set("h0", "ok").set("h1", "failed");
      await arrives("h0", "0.161.0");
      job.status = "failed";
    };
    await ensureWorker();
    await commit("0.161.0", awxSpec(), { failureThreshold: { wave: "100%" } });
    for (const name of ["h1", "h2"]) await ended(name);
    await world.until("h0 has succeeded", async () => (await phases())["h0"] === "succeeded");
    expect(await phases()).toEqual({ h0: "succeeded", h1: "failed", h2: "failed" });
    expect(await lastOf("h1")).toMatchObject({ failureClass: "executor" });
    // Hosts that were not ready together may be two jobs.
    const onH1 = awx.jobs.find(({ limit }) => limit.split(",").includes("h1"));
    expect((await lastOf("h1"))?.error).toContain(`${awx.url}/#/jobs/playbook/${onH1?.id}/output`);
    const reasons = await Promise.all(["h1", "h2"].map(async (name) => (await lastOf(name))?.error));
    expect(reasons.map((text) => text?.replace(awx.url, "AWX").replaceAll(/10[01]/g, "N"))).toMatchInlineSnapshot(`
      [
        "executor: job N of other ended with status failed, the job failed on this host; see AWX/#/jobs/playbook/N/output",
        "executor: job N of other ended with status failed, the job has no result for this host; see AWX/#/jobs/playbook/N/output",
      ]
    `);
    await expectNoSecrets();
  });

  test("if the worker is killed before it records a launch, the job is found and not launched again [V42]", async () => {
    await addHosts("h0", "h1");
    const first = await startWorker("launched");
    const held = untilLine(first, "held");
    await commit("0.161.0", awxSpec());
    await held;
    await endWorker();
    expect(awx.launches()).toBe(1);
    await startWorker();
    await world.until("it is on record", async () => {
      const { rows } = await world.pool.query("select from executor_jobs where fleet = $1 and external_id = '100'", [
        world.fleet,
      ]);
      return rows.length === 1;
    });
    const [job] = awx.jobs;
    if (job !== undefined) await installs(job);
    await succeeds();
    expect(awx.launches()).toBe(1);
  });

  test("a lost launch request followed by a lost launch response starts exactly one job [V42]", async () => {
    await addHosts("h0");
    awx.play = installs;
    let launches = 0;
    awx.fault = ({ path }) => {
      if (!path.endsWith("/launch/")) return undefined;
      launches += 1;
      return launches === 1 ? "cut" : launches === 2 ? "lost" : undefined;
    };
    await ensureWorker();
    await commit("0.161.0", awxSpec());
    await world.state(1, "succeeded");
    expect([launches, awx.launches()]).toEqual([2, 1]);
  });

  test("an abort cancels the job, and nothing is launched after it [V44]", async () => {
    await addHosts("h0", "h1");
    awx.play = async (job) => void (job.status = "running");
    await ensureWorker();
    await commit("0.161.0", awxSpec());
    await world.until("it runs", () => Promise.resolve(awx.jobs[0]?.status === "running"));
    await world.until("it is on record", async () => (await lastOf("h0"))?.handover?.state === "handed");
    await world.control("abort", { reason: "no" });
    await world.state(1, "aborted");
    await world.until("AWX was asked to cancel it", () => Promise.resolve(awx.jobs[0]?.cancelRequested === true));
    expect(await phases()).toEqual({ h0: "cancelled", h1: "cancelled" });
    expect(await lastOf("h0")).toMatchObject({ failureClass: "withdrawn" });
    expect(awx.launches()).toBe(1);
  });

  const jobRows = async () =>
    (
      await world.pool.query<{ state: string; awaitsResults: boolean }>(
        `select state, results_due_at is not null as "awaitsResults" from executor_jobs where fleet = $1`,
        [world.fleet],
      )
    ).rows;

  test("a sliced job behind the gateway fails only the host it failed on, once AWX has the results", async () => {
    await addHosts("h0", "h1");
    awx.isGateway = true;
    // The slice of h2 has no host in the limit, and fails.
    awx.template.job_slice_count = 3;
    awx.play = async (job) => {
      job.hosts.set(job.limit, job.limit === "h0" ? "ok" : "failed");
      Object.assign(job, { status: job.limit === "h0" ? "successful" : "failed", isProcessed: false });
    };
    await ensureWorker();
    await commit("0.161.0", awxSpec(), { failureThreshold: { wave: "100%" } });
    // Hosts that were not ready together may be two jobs.
    const areAll = async (is: (row: { state: string; awaitsResults: boolean }) => boolean) =>
      awx.jobs.filter(({ limit }) => limit !== "").length === 2 && (await jobRows()).every(is);
    await world.until("the results are awaited", () => areAll(({ awaitsResults }) => awaitsResults));
    expect(await phases()).toEqual({ h0: "offered", h1: "offered" });
    for (const job of awx.jobs) job.isProcessed = true;
    await world.until("the jobs have ended", () => areAll(({ state }) => state === "ended"));
    const onH1 = awx.workflows.find(({ limit }) => limit.includes("h1"));
    expect((await ended("h1")).error).toContain(`${awx.url}/execution/jobs/workflow/${onH1?.id}/output`);
    expect((await phases())["h0"]).toBe("offered");
    await arrives("h0", "0.161.0");
    expect(await ended("h0")).toMatchObject({ phase: "succeeded" });
    expect(awx.jobs.filter(({ cancelRequested }) => cancelRequested)).toEqual([]);
  });

  test("a sliced launch whose answer is lost is found again; a pause lets it run, an abort cancels it [V44]", async () => {
    await addHosts("h0");
    awx.template.job_slice_count = 3;
    awx.play = async (job) => void (job.status = "running");
    awx.fault = onLaunch("lost");
    await ensureWorker();
    await commit("0.161.0", awxSpec());
    await world.until("it is launched", () => Promise.resolve(awx.launches() === 1));
    await world.control("pause", { reason: "wait" });
    await world.until("it is on record", async () => (await lastOf("h0"))?.handover?.state === "handed");
    expect(awx.jobs.map(({ status }) => status)).toEqual(["running", "failed", "failed"]);
    await world.control("abort", { reason: "no" });
    await world.until("it has ended", async () => (await jobRows()).every(({ state }) => state === "ended"));
    expect(awx.workflows).toMatchObject([{ cancelRequested: true }]);
    expect(awx.jobs.map(({ status }) => status)).toEqual(["canceled", "failed", "failed"]);
  });

  test("a job stored by 0.1.0 ends, also if its results never arrive; the collector then decides", async () => {
    await addHosts("h0");
    awx.play = async (job) => void (job.status = "running");
    await ensureWorker();
    await commit("0.161.0", awxSpec());
    await world.until("it is on record", async () => (await jobRows())[0]?.state === "running");
    const change = (set: string) => world.pool.query(`update executor_jobs set ${set} where fleet = $1`, [world.fleet]);
    // Make the row look like one from 0.1.0 after the migration.
    await change("external_api = default, external_kind = default");
    Object.assign(awx.jobs[0] ?? {}, { status: "failed", isProcessed: false });
    await world.until("the results are awaited", async () => (await jobRows())[0]?.awaitsResults === true);
    await change("results_due_at = now() - interval '1 second'");
    await world.until("it has ended", async () => (await jobRows())[0]?.state === "ended");
    expect(await lastOf("h0")).toMatchObject({ phase: "offered", handover: { state: "handed" } });
    await arrives("h0", "0.161.0");
    await succeeds();
  });

  test("a pause prevents the launch of a pending job, and a resume launches it [V44]", async () => {
    await addHosts("h0");
    awx.play = installs;
    awx.fault = ({ path }) => (path.includes("/job_templates/") ? { status: 503 } : undefined);
    await ensureWorker();
    await commit("0.161.0", awxSpec());
    await world.until("it was tried", () => Promise.resolve(awx.calls.length > 0));
    await world.control("pause", { reason: "wait" });
    expect((await lastOf("h0"))?.phase).toBe("pending");
    awx.fault = () => undefined;
    await world.until("its job has ended", async () => {
      const { rows } = await world.pool.query("select from executor_jobs where fleet = $1 and state = 'ended'", [
        world.fleet,
      ]);
      return rows.length === 1;
    });
    expect(awx.launches()).toBe(0);
    await world.control("resume");
    await world.state(1, "succeeded");
    expect(awx.launches()).toBe(1);
  });

  test("no job is launched while an API process may have a stop", async () => {
    await addHosts("h0");
    awx.play = installs;
    await ensureWorker();
    await registerProcess(world.pool, { id: 1, machine: "gone", hasStop: false });
    try {
      await commit("0.161.0", awxSpec());
      const lookups = () => awx.calls.filter(({ path }) => path === awx.calls[0]?.path).length;
      await world.until("the launch was prepared again", () => Promise.resolve(lookups() > 1));
      expect(awx.launches()).toBe(0);
    } finally {
      await forgetAbsent(world.pool, 1);
    }
    await world.state(1, "succeeded");
    expect(awx.launches()).toBe(1);
  });

  // One refusal for each step of a launch. executor-http.test.ts and domain/executor/awx.test.ts have the others.
  test.each<[string, () => void, string]>([
    ["401", () => (awx.token = "marked-other"), mentioning("AWX_TOKEN")],
    ["403", () => (awx.fault = onLaunch({ status: 403 })), mentioning("Execute", "Read", "install-otelcol")],
    [
      "a limit that is ignored",
      () => (awx.template.ask_limit_on_launch = false),
      mentioning("Prompt on launch", "Limit"),
    ],
  ])("%s is reported with advice, and nothing runs [V43]", async (_name, breakIt, says) => {
    await addHosts("h0");
    await ensureWorker();
    breakIt();
    await commit("0.161.0", awxSpec());
    const attempt = await ended("h0");
    expect(attempt).toMatchObject({ phase: "failed", failureClass: "executor" });
    expect(attempt.error).toEqual(says);
    expect(awx.launches()).toBe(0);
    await expectNoSecrets();
  });

  test("5xx, missing and truncated responses are retried", async () => {
    await addHosts("h0");
    awx.play = installs;
    const faults: ReturnType<AwxServer["fault"]>[] = [
      { status: 502 },
      "cut",
      { status: 429, headers: { "retry-after": "1" } },
    ];
    awx.fault = () => faults.shift();
    await ensureWorker();
    await commit("0.161.0", awxSpec());
    await succeeds();
    expect(awx.launches()).toBe(1);
  });

  test("hosts that AWX does not know, or named like a group or pattern, get an error; the others are updated [V42]", async () => {
    await addHosts("h0", "stranger", "h1", "all");
    awx.groups.add("h1");
    awx.play = installs;
    await ensureWorker();
    await commit("0.161.0", awxSpec(), { failureThreshold: { wave: "100%" } });
    await world.state(1, "succeeded");
    expect(awx.jobs.map(({ limit }) => limit)).toEqual(["h0"]);
    const errors = await Promise.all(["stranger", "h1", "all"].map(async (name) => (await lastOf(name))?.error));
    expect(errors).toMatchInlineSnapshot(`
      [
        "executor: executor other cannot reach stranger: the job template's inventory has no host with this name (names are case-sensitive)",
        "executor: executor other cannot reach h1: the inventory has a group with the same name, so the job would run on the whole group",
        "executor: executor other cannot reach all: Ansible could read the host name as a pattern for several hosts",
      ]
    `);
  });

  test("a job that exceeds its timeout is cancelled and fails with that cause", async () => {
    await addHosts("h0");
    awx.play = async (job) => void (job.status = "running");
    await ensureWorker();
    await commit("0.161.0", awxSpec({ timeout: "2s" }));
    const attempt = await ended("h0");
    expect(attempt.error).toEqual(mentioning(100, "other", "2s"));
    await world.until("it was cancelled", () => Promise.resolve(awx.jobs[0]?.cancelRequested === true));
  });

  test("a rollout waits in preparing and gives the reason if the configuration does not allow the secret [G29][G30][V43]", async () => {
    await addHosts("h0");
    awx.play = installs;
    await startWorker(undefined, []);
    await commit("0.161.0", awxSpec());
    const waiting = await world.until(
      "it says why",
      async () => {
        const found = await world.rollout(1).catch(() => undefined);
        return found?.executorProblem != null && found;
      },
      PATIENCE_MS,
    );
    expect(waiting).toMatchObject({
      state: "preparing",
      reason: mentioning("other", "AWX_TOKEN"),
    });
    expect(awx.calls).toEqual([]);
    await startWorker();
    await succeeds();
    expect((await world.rollout(1)).executorProblem).toBeNull();
  });

  test("a rollback also uses the executor", async () => {
    await addHosts("h0");
    awx.play = installs;
    await ensureWorker();
    await commit("0.161.0", awxSpec());
    await world.state(1, "succeeded");
    await world.control("rollback", { reason: "no" });
    await world.state(1, "rolled_back");
    expect(awx.jobs.map(({ extraVars }) => [extraVars["myriarch_direction"], extraVars["myriarch_version"]])).toEqual([
      ["forward", "0.161.0"],
      ["back", "0.160.0"],
    ]);
  });
});

const onLaunch =
  (fault: ReturnType<AwxServer["fault"]>): AwxServer["fault"] =>
  ({ path }) =>
    path.endsWith("/launch/") ? fault : undefined;

describe("a webhook", () => {
  test("gets one signed request for each host, and the collectors' reports complete the rollout", async () => {
    await addHosts("h0", "h1");
    await ensureWorker();
    await commit("0.161.0", hookSpec());
    await hook.count(2);
    const [first] = hook.got;
    const body = JSON.parse(first?.body ?? "") as { id: string; host: { name: string } };
    expect(body).toMatchObject({
      v: 1,
      kind: "install",
      fleet: world.fleet,
      rollout: 1,
      attempt: 1,
      direction: "forward",
      version: "0.161.0",
      params: { ticket: "T1" },
    });
    const { "webhook-id": id, "webhook-timestamp": time, "webhook-signature": signature } = first?.headers ?? {};
    expect([id, first?.headers["idempotency-key"]]).toEqual([body.id, body.id]);
    const expected = createHmac("sha256", HOOK_SECRET)
      .update(`${String(id)}.${String(time)}.${first?.body}`)
      .digest("base64");
    expect(signature).toBe(`v1,${expected}`);
    for (const { body: text } of hook.got)
      await arrives((JSON.parse(text) as { host: { name: string } }).host.name, "0.161.0");
    await world.state(1, "succeeded");
    expect(hook.got).toHaveLength(2);
    await expectNoSecrets();
  });

  test("gets nothing while the rollout waits for promotion", async () => {
    await addHosts("h0");
    await ensureWorker();
    await commit("0.161.0", hookSpec(), {}, withLeader);
    await waitsForLeader(world, 1);
    await world.until("the rollout is prepared", async () => (await world.rollout(1)).preparedAt !== null);
    const promotedAt = new Date();
    await world.control("promote", { reason: "no staging yet" });
    await hook.count(1);
    const early = "select from offers where fleet = $1 and opened_at < $2";
    expect((await world.pool.query(early, [world.fleet, promotedAt])).rowCount).toBe(0);
    await arrives("h0", "0.161.0");
    await world.state(1, "succeeded");
    expect(hook.got).toHaveLength(1);
  });

  test("gets the same key and body again if the worker is killed after delivery", async () => {
    await addHosts("h0");
    const first = await startWorker("taken");
    const held = untilLine(first, "held");
    await commit("0.161.0", hookSpec());
    await held;
    await startWorker();
    await hook.count(2);
    expect(hook.got[1]?.body).toBe(hook.got[0]?.body);
    expect(hook.got[1]?.headers["idempotency-key"]).toBe(hook.got[0]?.headers["idempotency-key"]);
    await arrives("h0", "0.161.0");
    await succeeds();
  });

  test("that answers 404, or 503 with no retries left, fails the host with that status", async () => {
    await addHosts("h0", "h1");
    hook.answer((it, response) => void response.writeHead(it.body.includes('"h0"') ? 404 : 503).end("marked-output"));
    await ensureWorker();
    await commit("0.161.0", hookSpec({ retries: 0 }), { failureThreshold: { wave: "100%" } });
    expect((await ended("h0")).error).toEqual(mentioning("other", 404));
    expect((await ended("h1")).error).toEqual(mentioning("other", 503));
    await expectNoSecrets();
  });

  test("an accepted request cannot be withdrawn, so an abort lets it finish [V44]", async () => {
    await addHosts("h0");
    await ensureWorker();
    await commit("0.161.0", hookSpec());
    await hook.count(1);
    await world.until("it is on record", async () => (await lastOf("h0"))?.handover?.state === "handed");
    await world.control("abort", { reason: "no" });
    await world.state(1, "aborted");
    expect((await phases())["h0"]).toBe("offered");
    await arrives("h0", "0.161.0");
    await world.until("it is recorded to its end", async () => (await phases())["h0"] === "succeeded");
  });
});
