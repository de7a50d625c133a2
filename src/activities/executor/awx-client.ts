/**
 * A client for the parts of AWX's API v2 that we use: job templates, launches, jobs and their results per host. Every
 * URL is built from the Executor's `url`; links in responses are not followed. Calls throw `ExecutorTrouble`.
 */
import { failure } from "../../domain/errors.ts";
import { JOB_VARIABLE, namesIn, type HostSummary, type Template } from "../../domain/executor/awx.ts";
import type { AwxSpec } from "../../domain/executor/executors.ts";
import { ExecutorTrouble, refusalOf, type Answer, type ExecutorHttp } from "./executor-http.ts";

export type AwxJob = { id: string; status: string };
export type Awx = {
  findTemplate(): Promise<Template>;
  /** Of these names: those that are hosts of the inventory, and those that are groups. */
  findHosts(inventory: number, names: readonly string[]): Promise<{ hosts: Set<string>; groups: Set<string> }>;
  /** Jobs of the template with this mark that were created since, the oldest first. */
  findLaunched(template: number, mark: string, since: Date): Promise<AwxJob[]>;
  /** Throws with `status` null when it is not known whether it was launched. */
  launch(template: number, limit: readonly string[], extraVars: Record<string, unknown>): Promise<AwxJob>;
  /** Undefined: AWX has no such job any more. */
  readJob(id: string): Promise<AwxJob | undefined>;
  readSummaries(id: string): Promise<HostSummary[]>;
  /** Asks for it; a job that is over is left as it is. */
  cancel(id: string): Promise<void>;
};
export type AwxDeps = { http: ExecutorHttp; executor: string; spec: AwxSpec; token: string; timeoutMs?: number };

const TIMEOUT_MS = 15_000;
const PAGE = 200;
const MOST_PAGES = 10;

type Row = Record<string, unknown>;

export function createAwx(deps: AwxDeps): Awx {
  const { spec } = deps;
  const template = `job template ${spec.jobTemplate}`;
  const call = caller(deps);
  return {
    findTemplate: async () => toTemplate(deps, await readTemplate(deps, call)),
    findHosts: async (inventory, names) => {
      const named = `name__in=${names.map(encodeURIComponent).join(",")}`;
      const says = {
        403: `the token's user cannot read the inventory of ${template}; grant it the Read role on that inventory`,
      };
      const read = async (what: string): Promise<Set<string>> => {
        const rows = await list(deps, call, `inventories/${inventory}/${what}/?${named}`, says);
        return new Set(rows.map((row) => textOf(row["name"])));
      };
      return { hosts: await read("hosts"), groups: await read("groups") };
    },
    findLaunched: async (id, mark, since) => {
      const created = encodeURIComponent(since.toISOString());
      const rows = await list(deps, call, `job_templates/${id}/jobs/?order_by=-id&created__gte=${created}`, {});
      return rows
        .filter((row) => markOf(row) === mark)
        .map(toJob)
        .toSorted((a, b) => Number(a.id) - Number(b.id));
    },
    launch: async (id, limit, extraVars) => {
      const body = { limit: limit.join(","), extra_vars: extraVars };
      const answer = await call("POST", `job_templates/${id}/launch/`, body);
      if (answer.status < 200 || answer.status >= 300) throw notLaunched(deps, answer);
      return launchedJob(deps, answer);
    },
    readJob: async (id) => {
      const answer = await call("GET", `jobs/${encodeURIComponent(id)}/`);
      if (answer.status === 404) return undefined;
      return toJob(parse(deps, expectOk(deps, answer, {})));
    },
    readSummaries: async (id) => {
      const rows = await list(deps, call, `jobs/${encodeURIComponent(id)}/job_host_summaries/?order_by=id`, {});
      return rows.map((row) => ({ host: textOf(row["host_name"]), failed: row["failed"] === true }));
    },
    cancel: async (id) => {
      const answer = await call("POST", `jobs/${encodeURIComponent(id)}/cancel/`, {});
      const isOver = answer.status === 405 || answer.status === 404;
      if (!isOver) expectOk(deps, answer, { 403: "the token's user cannot cancel jobs of this template" });
    },
  };
}

type Call = (method: "GET" | "POST", path: string, body?: Row) => Promise<Answer>;

function caller({ http, executor, spec, token, timeoutMs = TIMEOUT_MS }: AwxDeps): Call {
  const base = spec.url.replace(/\/+$/, "");
  return (method, path, body) =>
    http.ask({
      executor,
      method,
      url: `${base}/api/v2/${path}`,
      headers: {
        authorization: `Bearer ${token}`,
        accept: "application/json",
        "user-agent": "myriarch",
        ...(body !== undefined && { "content-type": "application/json" }),
      },
      ...(body !== undefined && { body: JSON.stringify(body) }),
      timeoutMs,
      verifyTls: spec.verifyTls,
    });
}

/** What statuses of AWX mean, with what to do. */
function sayingsOf({ spec }: AwxDeps, more: Readonly<Record<number, string>>): Readonly<Record<number, string>> {
  const token =
    spec.tokenEnv === undefined ? `the file ${spec.tokenFile}` : `the environment variable ${spec.tokenEnv}`;
  return {
    401: `the token was rejected; create a new one and store it in ${token}`,
    403: `permission denied; grant the token's user the Execute role on job template ${spec.jobTemplate} and the Read role on its inventory, and give the token the write scope`,
    404: `job template ${spec.jobTemplate} does not exist, or the token's user cannot see it`,
    ...more,
  };
}

function expectOk(deps: AwxDeps, answer: Answer, says: Readonly<Record<number, string>>): Answer {
  if (answer.status >= 200 && answer.status < 300) return answer;
  throw refusalOf(deps.executor, answer, sayingsOf(deps, says));
}

function parse({ executor }: AwxDeps, { text, status }: Answer): Row {
  try {
    const value: unknown = JSON.parse(text);
    if (typeof value === "object" && value !== null && !Array.isArray(value)) return value as Row;
  } catch {
    // said below
  }
  const because = "the response is not from the AWX API; check the url, which must not include /api";
  throw new ExecutorTrouble(failure("executor_refused", { executor, because }), status);
}

/** All pages, bounded. */
async function list(deps: AwxDeps, call: Call, path: string, says: Readonly<Record<number, string>>): Promise<Row[]> {
  const rows: Row[] = [];
  for (let page = 1; page <= MOST_PAGES; page += 1) {
    const answer = expectOk(deps, await call("GET", `${path}&page_size=${PAGE}&page=${page}`), says);
    const { results, next } = parse(deps, answer);
    if (Array.isArray(results)) rows.push(...(results as Row[]));
    if (next === null || next === undefined) break;
  }
  return rows;
}

async function readTemplate(deps: AwxDeps, call: Call): Promise<Row> {
  const { jobTemplate } = deps.spec;
  if (typeof jobTemplate === "number")
    return parse(deps, expectOk(deps, await call("GET", `job_templates/${jobTemplate}/`), {}));
  const found = await list(deps, call, `job_templates/?name=${encodeURIComponent(jobTemplate)}`, {});
  const [first] = found;
  if (first !== undefined && found.length === 1) return first;
  const { executor } = deps;
  const because =
    first === undefined
      ? `job template ${jobTemplate} does not exist, or the token's user cannot see it`
      : `${found.length} job templates are named ${jobTemplate}; use the id instead`;
  throw new ExecutorTrouble(failure("executor_refused", { executor, because }), 404);
}

function toTemplate(deps: AwxDeps, row: Row): Template {
  const { id, inventory } = row;
  if (typeof id !== "number") throw new ExecutorTrouble(notAwx(deps), 200);
  return {
    id,
    inventory: typeof inventory === "number" ? inventory : null,
    asksLimit: row["ask_limit_on_launch"] === true,
    asksVariables: row["ask_variables_on_launch"] === true,
  };
}
const notAwx = ({ executor }: AwxDeps) =>
  failure("executor_refused", { executor, because: "the job template has no id; check that the url points to AWX" });

function notLaunched(deps: AwxDeps, answer: Answer): ExecutorTrouble {
  if (answer.status !== 400) return refusalOf(deps.executor, answer, sayingsOf(deps, {}));
  const names = namesIn(parse(deps, answer)).join(", ");
  const says = {
    400: `the launch is missing ${names || "a required value"}; add it to extraVars or to the job template`,
  };
  return refusalOf(deps.executor, answer, says);
}

/** It runs, whatever the answer looks like: one that cannot be read is no refusal, the job is looked for. */
function launchedJob({ executor }: AwxDeps, { text, status }: Answer): AwxJob {
  const id = /"job"\s*:\s*(\d+)/.exec(text)?.[1];
  if (id !== undefined) return { id, status: "pending" };
  const because = `the HTTP ${status} response has no job id`;
  throw new ExecutorTrouble(failure("executor_unreachable", { executor, because }), null);
}

const textOf = (value: unknown): string => (typeof value === "string" ? value : "");
const toJob = ({ id, status }: Row): AwxJob => ({ id: String(id), status: textOf(status) });

/** Variables of a job are JSON in a text. */
function markOf({ extra_vars: text }: Row): string | undefined {
  try {
    const value: unknown = JSON.parse(textOf(text));
    const mark = typeof value === "object" && value !== null ? (value as Row)[JOB_VARIABLE] : undefined;
    return typeof mark === "string" ? mark : undefined;
  } catch {
    return undefined;
  }
}
