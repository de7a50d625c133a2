/**
 * The part of AWX's API v2 that launches job templates, as a real web server on loopback: tokens, templates with what they
 * prompt for and survey questions, inventories, jobs with their statuses, host summaries and events, cancelling, pages.
 * A test plays the hosts, and says where it answers wrongly, late or not at all.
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
  /** By host name: how it went there. */
  hosts: Map<string, "ok" | "failed" | "unreachable">;
  cancelRequested: boolean;
};
type Template = {
  id: number;
  name: string;
  inventory: number | null;
  ask_limit_on_launch: boolean;
  ask_variables_on_launch: boolean;
  /** Survey questions without a default. */
  needs: string[];
};
export type Call = { method: string; path: string; query: URLSearchParams; body: Record<string, unknown> };
/** Instead of an answer; `lost`: it is done, and the answer does not arrive. */
export type Fault = { status: number; body?: unknown; headers?: Record<string, string> } | "hangs" | "cut" | "lost";

export type AwxServer = {
  url: string;
  token: string;
  template: Template;
  /** Hosts and groups of the inventory. */
  hosts: Set<string>;
  groups: Set<string>;
  jobs: StandInJob[];
  calls: Call[];
  /** What a launched job does; nothing when absent: it stays pending. */
  play: ((job: StandInJob) => Promise<void>) | null;
  /** Asked before each answer. */
  fault: (call: Call) => Fault | undefined;
  launches(): number;
  /** As it was at first, with these hosts in its inventory. */
  reset(hosts: readonly string[]): void;
  close(): Promise<void>;
};

const FINAL: readonly AwxStatus[] = ["successful", "failed", "error", "canceled"];

type State = Pick<AwxServer, "token" | "template" | "hosts" | "groups" | "jobs" | "calls" | "play" | "fault">;
const freshState = (hosts: readonly string[]): State => ({
  token: "marked-awx-token",
  template: {
    id: 7,
    name: "install-otelcol",
    inventory: 3,
    ask_limit_on_launch: true,
    ask_variables_on_launch: true,
    needs: [],
  },
  hosts: new Set(hosts),
  groups: new Set(),
  jobs: [],
  calls: [],
  play: null,
  fault: () => undefined,
});

export async function createAwxServer(hosts: readonly string[] = []): Promise<AwxServer> {
  const it: AwxServer = {
    url: "",
    ...freshState(hosts),
    launches: () => it.jobs.length,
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
  const [api, v2, kind, id, sub] = call.path.split("/").filter((part) => part !== "");
  if (api !== "api" || v2 !== "v2") return NOT_FOUND;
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
  if (sub !== "jobs") return NOT_FOUND;
  const since = call.query.get("created__gte") ?? "";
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
  const job: StandInJob = {
    id: 100 + it.jobs.length,
    template: template.id,
    status: "pending",
    limit,
    extraVars: given,
    created: new Date().toISOString(),
    hosts: new Map(),
    cancelRequested: false,
  };
  it.jobs.push(job);
  void it.play?.(job);
  // what a template does not prompt for is passed over, with no more than this to tell
  const ignored = template.ask_limit_on_launch ? {} : { limit: body["limit"] };
  return [201, { job: job.id, ignored_fields: ignored, ...showJob(it, job) }];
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
  if (sub === undefined) return [200, showJob(it, job)];
  if (sub === "job_host_summaries") return paged(call, summaries(job));
  if (sub === "job_events") return paged(call, eventsOf(job));
  if (sub !== "cancel") return NOT_FOUND;
  if (call.method !== "POST") return [200, { can_cancel: !FINAL.includes(job.status) }];
  if (FINAL.includes(job.status)) return NOT_ALLOWED;
  job.cancelRequested = true;
  job.status = "canceled";
  return [202, ""];
}

/** Free text of tasks: nobody should repeat it. */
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
  // a link to elsewhere: whoever follows it takes the token there
  const next = isMore ? `http://127.0.0.1:9/api/v2/elsewhere/?page=${page + 1}` : null;
  return [200, { count: rows.length, next, previous: null, results: rows.slice((page - 1) * size, page * size) }];
}
