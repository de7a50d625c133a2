/**
 * Polls the collector's health endpoint, and builds health reports like the real supervisor's. A collector without an
 * endpoint counts as healthy while it runs.
 */
import { get, type IncomingMessage } from "node:http";
import { json } from "node:stream/consumers";
import type { ComponentHealth } from "../../protocol/messages.ts";
import { componentGroups, type Mapping } from "./collector-config.ts";

export type CollectorHealth = { healthy: boolean; status: string; lastError: string };

export const STARTING: CollectorHealth = { healthy: false, status: "StatusStarting", lastError: "" };
const OK: CollectorHealth = { healthy: true, status: "StatusOK", lastError: "" };

const ASK_EVERY_MS = 500;
/** Poll faster during startup, because a real collector notifies its supervisor as soon as it has started. */
const WHILE_STARTING_MS = 100;
const ANSWER_WITHIN_MS = 2_000;

/**
 * Polls the health of process `pid` until the returned function is called. `onHealth` is not called before a new
 * collector first responds. `endpoint` is empty if the collector has none.
 */
export function watchHealth(
  endpoint: string,
  pid: number | undefined,
  onHealth: (health: CollectorHealth) => void,
): () => void {
  let stopped = false;
  let answered = false;
  let timer: NodeJS.Timeout | undefined;
  const ask = async () => {
    const health = endpoint === "" ? OK : await askOnce(endpoint, pid);
    if (stopped) return;
    answered ||= health !== undefined;
    if (health !== undefined) onHealth(health);
    else if (answered) onHealth(unhealthy("the health endpoint is unreachable"));
    timer = setTimeout(() => void ask(), answered ? ASK_EVERY_MS : WHILE_STARTING_MS);
  };
  timer = setTimeout(() => void ask(), 0);
  return () => {
    stopped = true;
    clearTimeout(timer);
  };
}

const unhealthy = (lastError: string): CollectorHealth => ({
  healthy: false,
  status: "StatusRecoverableError",
  lastError,
});

/** Undefined without a response, or if another process responds, such as an orphaned collector on the same port. */
async function askOnce(endpoint: string, pid: number | undefined): Promise<CollectorHealth | undefined> {
  const url = `http://${endpoint.replace(/^0\.0\.0\.0|^(?=:)/, "127.0.0.1")}/`;
  try {
    // Avoid `fetch`: loading it would add 50% to the supervisor's startup CPU time.
    const response = await new Promise<IncomingMessage>((resolve, reject) => {
      get(url, { signal: AbortSignal.timeout(ANSWER_WITHIN_MS) }, resolve).on("error", reject);
    });
    const answer = await json(response);
    const named = typeof answer === "object" && answer !== null && "pid" in answer ? answer.pid : pid;
    if (named !== pid) return undefined;
    return response.statusCode === 200 ? OK : unhealthy(`the health endpoint returned HTTP ${response.statusCode}`);
  } catch {
    return undefined; // The caller decides whether this means startup or an outage.
  }
}

/** The report for a collector that was started at `startedAtMs` on `config`; components share its health. */
export function healthReport(
  health: CollectorHealth,
  config: Mapping,
  startedAtMs: number | undefined,
): ComponentHealth {
  const startTimeUnixNano = BigInt(startedAtMs ?? 0) * 1_000_000n;
  const statusTimeUnixNano = BigInt(Date.now()) * 1_000_000n;
  const leaf = (children: Map<string, ComponentHealth>): ComponentHealth => ({
    healthy: health.healthy,
    startTimeUnixNano,
    lastError: "",
    status: health.status,
    statusTimeUnixNano,
    componentHealthMap: children,
  });
  const groups = health.status === "" ? [] : [...componentGroups(config)];
  const components = groups.map(([group, names]): [string, ComponentHealth] => [
    group,
    leaf(new Map(names.map((name) => [name, leaf(new Map())]))),
  ]);
  return { ...leaf(new Map(components)), lastError: health.lastError };
}
