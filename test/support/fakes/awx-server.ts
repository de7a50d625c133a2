/**
 * A fake AWX server on loopback, with the part of API v2 that launches job templates: tokens, prompts and surveys,
 * inventories, jobs, host summaries, events, cancellation, pagination, job slicing, and the gateway paths of Ansible
 * Automation Platform 2.5. Tests simulate the hosts, and can inject wrong, late or missing responses.
 */
import { once } from "node:events";
import { createServer, type IncomingMessage, type ServerResponse } from "node:http";
import type { AddressInfo } from "node:net";

export type AwxStatus = "pending" | "waiting" | "running" | "successful" | "failed" | "error" | "canceled";
export type StandInJob = {
  id: number;
  template: number;
  status: AwxStatus;
  limit: string;
  extraVars: Record<string, unknown>;
  created: string;
  /** The job's result on each host, keyed by host name. */
  hosts: Map<string, "ok" | "failed" | "unreachable">;
  cancelRequested: boolean;
  /** False while the job's events are still queued, so that it has no host summaries yet. */
  isProcessed: boolean;
  /** The slice number, starting at 1. 0 if the job is not sliced. */
  slice: number;
};
export type StandInWorkflow = Pick<StandInJob, "id" | "limit" | "extraVars" | "created" | "cancelRequested"> & {
  slices: StandInJob[];
  /** Overrides the status that is derived from the slices. */
  status?: AwxStatus;
};
type Template = {
  id: number;
  name: string;
  inventory: number | null;
  ask_limit_on_launch: boolean;
  ask_variables_on_launch: boolean;
  job_slice_count: number;
  /** Survey questions without a default. */
  needs: string[];
};
export type Call = { method: string; path: string; query: URLSearchParams; body: Record<string, unknown> };
/** Replaces a response. With `lost`, the request takes effect but gets no response. */
export type Fault = { status: number; body?: unknown; headers?: Record<string, string> } | "hangs" | "cut" | "lost";

export type AwxServer = {
  url: string;
  token: string;
  template: Template;
  /** Hosts and groups of the inventory. */
  hosts: Set<string>;
  groups: Set<string>;
  isGateway: boolean;
  /** All jobs, including slices. A slice's `limit` lists only the hosts of that slice. */
  jobs: StandInJob[];
  workflows: StandInWorkflow[];
  calls: Call[];
  /** Simulates each launched job. If null, jobs stay pending. */
  play: ((job: StandInJob) => Promise<void>) | null;
  /** Called for each request. Returns the fault to inject, if any. */
  fault: (call: Call) => Fault | undefined;
  launches(): number;
  /** Restores the initial state, with these hosts in the inventory. */
  reset(hosts: readonly string[]): void;
  close(): Promise<void>;
};

const FINAL: readonly AwxStatus[] = ["successful", "failed", "error", "canceled"];

type State = Omit<AwxServer, "url" | "launches" | "reset" | "close">;
const freshState = (hosts: readonly string[]): State => ({
  token: "marked-awx-token",
  template: {
    id: 7,
    name: "install-otelcol",
    inventory: 3,
    ask_limit_on_launch: true,
    ask_variables_on_launch: true,
    job_slice_count: 1,
    needs: [],
  },
  hosts: new Set(hosts),
  groups: new Set(),
  isGateway: false,
  jobs: [],
  workflows: [],
  calls: [],
  play: null,
  fault: () => undefined,
});

export async function createAwxServer(hosts: readonly string[] = []): Promise<AwxServer> {
  const it: AwxServer = {
    url: "",
    ...freshState(hosts),
    launches: () => it.jobs.filter(({ slice }) => slice === 0).length + it.workflows.length,
    reset: (names) => void Object.assign(it, freshState(names)),
    close: async () => {
      server.closeAllConnections();
      await new Promise((resolve) => server.close(resolve));
    },
  };
  const server = createServer((request, response) => void serve(it, request, response));
  server.listen(0, "127.0.0.1");
  await once(server, "listening");
  it.url = `http://127.0.0.1:${(server.address() as AddressInfo).port}`;
  return it;
}

async function serve(it: AwxServer, request: IncomingMessage, response: ServerResponse): Promise<void> {
  const pieces: Buffer[] = [];
  for await (const piece of request) pieces.push(piece as Buffer);
  const text = Buffer.concat(pieces).toString("utf8");
  const { pathname, searchParams } = new URL(request.url ?? "", it.url);
  const body = text === "" ? {} : (JSON.parse(text) as Record<string, unknown>);
  const call: Call = { method: request.method ?? "", path: pathname, query: searchParams, body };
  it.calls.push(call);
  const fault = it.fault(call);
  if (fault === "hangs") return;
  if (fault === "cut") return void request.socket.destroy();
  if (typeof fault === "object") return send(response, fault.status, fault.body ?? {}, fault.headers);
  const isKnown = request.headers.authorization === `Bearer ${it.token}`;
  const [status, answer] = isKnown
    ? route(it, call)
    : [
        401,
        { detail: "Authentication credentials were not provided. To establish a login session, visit /api/login/." },
      ];
  if (fault === "lost") return void request.socket.destroy();
  send(response, status, answer);
}

function send(response: ServerResponse, status: number, body: unknown, headers: Record<string, string> = {}): void {
  response.writeHead(status, { "content-type": "application/json", ...headers });
  response.end(typeof body === "string" ? body : JSON.stringify(body));
}

type Answer = [number, unknown];
const NOT_FOUND: Answer = [404, { detail: "The requested resource could not be found." }];
const NOT_ALLOWED: Answer = [405, { detail: 'Method "POST" not allowed.' }];

function route(it: AwxServer, call: Call): Answer {
  if (call.path === "/api/")
    return it.isGateway
      ? [
          200,
          { description: "AAP gateway REST API", apis: { gateway: "/api/gateway/", controller: "/api/controller/" } },
        ]
      : [200, { description: "AWX REST API", current_version: "/api/v2/", available_versions: { v2: "/api/v2/" } }];
  const root = it.isGateway ? "/api/controller/v2/" : "/api/v2/";
  if (!call.path.startsWith(root)) return NOT_FOUND;
  const [kind, id, sub] = call.path
    .slice(root.length)
    .split("/")
    .filter((part) => part !== "");
  if (kind === "workflow_jobs") return ofWorkflows(it, call, id, sub);
  if (kind === "job_templates") return ofTemplates(it, call, id, sub);
  if (kind === "inventories") return ofInventory(it, call, id, sub);
  if (kind === "jobs") return ofJobs(it, call, id, sub);
  return NOT_FOUND;
}

function ofTemplates(it: AwxServer, call: Call, id: string | undefined, sub: string | undefined): Answer {
  const { template } = it;
  const { needs: _needs, ...shown } = template;
  if (id === undefined) return paged(call, call.query.get("name") === template.name ? [shown] : []);
  if (id !== String(template.id)) return NOT_FOUND;
  if (sub === undefined) return [200, shown];
  if (sub === "launch") return call.method === "POST" ? launch(it, call) : [200, launchFacts(it)];
  const since = call.query.get("created__gte") ?? "";
  if (sub === "slice_workflow_jobs")
    return paged(
      call,
      it.workflows
        .filter(({ created }) => created >= since)
        .toReversed()
        .map(showWorkflow),
    );
  if (sub !== "jobs") return NOT_FOUND;
  const newest = it.jobs.filter(({ created }) => created >= since).toReversed();
  return paged(
    call,
    newest.map((job) => showJob(it, job)),
  );
}

const launchFacts = ({ template }: AwxServer) => ({
  can_start_without_user_input: template.needs.length === 0,
  ask_limit_on_launch: template.ask_limit_on_launch,
  ask_variables_on_launch: template.ask_variables_on_launch,
  variables_needed_to_start: template.needs,
});

const textOf = (value: unknown): string => (typeof value === "string" ? value : "");

function launch(it: AwxServer, { body }: Call): Answer {
  const { template } = it;
  const given = template.ask_variables_on_launch ? ((body["extra_vars"] ?? {}) as Record<string, unknown>) : {};
  const missing = template.needs.filter((name) => given[name] === undefined);
  if (missing.length > 0) return [400, { variables_needed_to_start: missing.map((name) => `'${name}' value missing`) }];
  const limit = template.ask_limit_on_launch ? textOf(body["limit"]) : "";
  // AWX ignores fields that the template does not prompt for, and only lists them in the response.
  const ignored = template.ask_limit_on_launch ? {} : { limit: body["limit"] };
  const count = Math.min(template.job_slice_count, it.hosts.size);
  if (count <= 1) {
    const job = startJob(it, limit, given, 0);
    return [201, { job: job.id, ignored_fields: ignored, ...showJob(it, job) }];
  }
  const workflow: StandInWorkflow = { ...newRun(it, limit, given), slices: [] };
  it.workflows.push(workflow);
  // AWX slices the whole inventory by name, and applies the limit afterwards.
  const inventory = [...it.hosts].toSorted();
  for (let slice = 1; slice <= count; slice += 1) {
    const own = inventory.filter((name, at) => at % count === slice - 1 && limit.split(",").includes(name));
    workflow.slices.push(startJob(it, own.join(","), given, slice));
  }
  return [201, { workflow_job: workflow.id, ignored_fields: ignored, ...showWorkflow(workflow) }];
}

/** Jobs and workflow jobs share one sequence of ids. */
const newRun = (it: AwxServer, limit: string, extraVars: Record<string, unknown>) => ({
  id: 100 + it.jobs.length + it.workflows.length,
  limit,
  extraVars,
  created: new Date().toISOString(),
  cancelRequested: false,
});

function startJob(it: AwxServer, limit: string, extraVars: Record<string, unknown>, slice: number): StandInJob {
  const run = newRun(it, limit, extraVars);
  const job: StandInJob = {
    ...run,
    template: it.template.id,
    status: "pending",
    hosts: new Map(),
    isProcessed: true,
    slice,
  };
  it.jobs.push(job);
  // Ansible fails when the limit leaves no host.
  if (slice > 0 && limit === "") job.status = "failed";
  else void it.play?.(job);
  return job;
}

function statusOf({ status, slices, cancelRequested }: StandInWorkflow): AwxStatus {
  if (status !== undefined) return status;
  if (slices.some((slice) => !FINAL.includes(slice.status))) return "running";
  if (cancelRequested) return "canceled";
  return slices.every((slice) => slice.status === "successful") ? "successful" : "failed";
}

const showWorkflow = (workflow: StandInWorkflow) => ({
  id: workflow.id,
  type: "workflow_job",
  is_sliced_job: true,
  status: statusOf(workflow),
  limit: workflow.limit,
  extra_vars: JSON.stringify(workflow.extraVars),
  created: workflow.created,
  job_explanation: NOISE,
});

/** Cancelling only sets a flag. The scheduler that would then cancel the slices never runs here. */
function ofWorkflows(it: AwxServer, call: Call, id: string | undefined, sub: string | undefined): Answer {
  const workflow = it.workflows.find((one) => String(one.id) === id);
  if (workflow === undefined) return NOT_FOUND;
  if (sub === undefined) return [200, showWorkflow(workflow)];
  if (sub === "workflow_nodes")
    return paged(
      call,
      workflow.slices.map((job, at) => ({ id: at + 1, job: job.id, workflow_job: workflow.id })),
    );
  if (sub !== "cancel" || call.method !== "POST") return NOT_FOUND;
  if (FINAL.includes(statusOf(workflow))) return NOT_ALLOWED;
  workflow.cancelRequested = true;
  return [202, ""];
}

function ofInventory(it: AwxServer, call: Call, id: string | undefined, sub: string | undefined): Answer {
  if (id !== String(it.template.inventory) || (sub !== "hosts" && sub !== "groups")) return NOT_FOUND;
  const names = (call.query.get("name__in") ?? "").split(",");
  const known = sub === "hosts" ? it.hosts : it.groups;
  return paged(
    call,
    names.filter((name) => known.has(name)).map((name, at) => ({ id: at + 1, name })),
  );
}

function ofJobs(it: AwxServer, call: Call, id: string | undefined, sub: string | undefined): Answer {
  const job = it.jobs.find((one) => String(one.id) === id);
  if (job === undefined) return NOT_FOUND;
  // Only the detail view has this field.
  const isFinished = FINAL.includes(job.status) && job.isProcessed;
  if (sub === undefined) return [200, { ...showJob(it, job), event_processing_finished: isFinished }];
  if (sub === "job_host_summaries") return paged(call, job.isProcessed ? summaries(job) : []);
  if (sub === "job_events") return paged(call, eventsOf(job));
  if (sub !== "cancel") return NOT_FOUND;
  if (call.method !== "POST") return [200, { can_cancel: !FINAL.includes(job.status) }];
  if (FINAL.includes(job.status)) return NOT_ALLOWED;
  job.cancelRequested = true;
  job.status = "canceled";
  return [202, ""];
}

/** Task output that must never appear in Myriarch's output. */
const NOISE = "marked-output-of-a-task";

const summaries = (job: StandInJob) =>
  Array.from(job.hosts, ([host_name, how], at) => ({
    id: at + 1,
    host_name,
    failed: how !== "ok",
    dark: how === "unreachable" ? 1 : 0,
    failures: how === "failed" ? 1 : 0,
    ok: how === "ok" ? 4 : 1,
  }));

const eventsOf = (job: StandInJob) =>
  Array.from(job.hosts, ([host, how], at) => ({
    id: at + 1,
    event: how === "ok" ? "runner_on_ok" : "runner_on_failed",
    host_name: host,
    stdout: `${NOISE} ${host}`,
  }));

const showJob = ({ url }: AwxServer, job: StandInJob) => ({
  id: job.id,
  type: "job",
  url: `/api/v2/jobs/${job.id}/`,
  related: {
    cancel: `${url}/api/v2/jobs/${job.id}/cancel/`,
    job_events: `${url}/api/v2/jobs/${job.id}/job_events/`,
    job_host_summaries: `${url}/api/v2/jobs/${job.id}/job_host_summaries/`,
  },
  job_template: job.template,
  launch_type: job.slice === 0 ? "manual" : "workflow",
  job_slice_number: job.slice,
  status: job.status,
  failed: job.status === "failed" || job.status === "error" || job.status === "canceled",
  limit: job.limit,
  extra_vars: JSON.stringify(job.extraVars),
  created: job.created,
  job_explanation: NOISE,
});

function paged(call: Call, rows: readonly unknown[]): Answer {
  const size = Number(call.query.get("page_size") ?? 25);
  const page = Number(call.query.get("page") ?? 1);
  const isMore = page * size < rows.length;
  // A link to another origin. A client that follows it would leak its token.
  const next = isMore ? `http://127.0.0.1:9/api/v2/elsewhere/?page=${page + 1}` : null;
  return [200, { count: rows.length, next, previous: null, results: rows.slice((page - 1) * size, page * size) }];
}
