/**
 * A wave that only waits gives up its activity: hundreds of paused or baking waves would otherwise heartbeat and poll for
 * days. Its workflow sleeps instead, and every worker signals it when its rollout or a host of its fleet changes.
 */
import { activityInfo } from "@temporalio/activity";
import { WorkflowNotFoundError, type Client } from "@temporalio/client";
import { isAboutStatus, readAgentChange } from "../../domain/agents/agent-change.ts";
import { CHANNELS } from "../../domain/channels.ts";
import { readArtifactStock } from "../../store/rollout/needed-artifacts.ts";
import { parkWave, readParkedRollouts, readWavesToWake, unparkWave } from "../../store/rollout/parked-waves.ts";
import { refresh } from "../../temporal/messages.ts";
import { updateArtifactsNote } from "./artifacts-note.ts";
import type { RolloutDeps } from "./rollout-deps.ts";
import { timingsOf } from "./timings.ts";
import type { Seen, WatchInput } from "./watch-wave.ts";

/** `mayPark`: the workflow can sleep. */
export type ObserveInput = WatchInput & { mayPark?: boolean };
/** `parkedMs`: the workflow sleeps this long, or until a `refresh` signal. */
export type Observed = Seen & { parkedMs?: number };

/** A wave that had nothing in flight for this long is parked. */
export const PARK_AFTER_MS = 10_000;
/** The interval of the poll that recovers from lost notifications and from errors. */
const SWEEP_MS = 10_000;
const SIGNAL_WITHIN_MS = 10_000;
/** With more changed hosts than this in memory, every wave is woken. */
const MOST_HOSTS = 50_000;

export async function watchOrPark(
  deps: RolloutDeps,
  { mayPark = false, ...input }: ObserveInput,
  watch: (input: WatchInput) => Promise<Seen>,
): Promise<Observed> {
  const { pool, now, parkAfterMs } = deps;
  if (!mayPark || parkAfterMs === undefined) return watch(input);
  const endMs = now().getTime() + input.quantumMs;
  const waitMsOf = ({ nextMs }: Seen): number => Math.min(input.quantumMs, (nextMs ?? Infinity) - now().getTime());
  const workflowId = activityInfo().workflowExecution?.workflowId ?? "";
  for (;;) {
    const seen = await watch({ ...input, quantumMs: endMs - now().getTime(), idleMs: parkAfterMs });
    if (seen.reason !== "quantum" || now().getTime() >= endMs) return seen;
    if (waitMsOf(seen) <= parkAfterMs || !(await parkWave(pool, workflowId, input, seen.nextMs ?? null))) continue;
    // Check once more: a change just before the wave was parked sent no signal.
    await updateArtifactsNote(deps, input, now());
    const last = await watch({ ...input, quantumMs: 0 });
    if (last.reason !== "quantum") return last;
    if (waitMsOf(last) > parkAfterMs) return { ...last, parkedMs: waitMsOf(last) };
  }
}

type WakerDeps = Pick<RolloutDeps, "pool" | "listener" | "client" | "now" | "log" | "minCopies" | "timings">;

export type WaveWaker = {
  /** Signals the parked waves that are due, or affected by a change since the last call. */
  wake(): Promise<void>;
  close(): void;
};

/** Calls `onChange` when `wake` may have work. The first `wake` signals all waves, because earlier notifications are lost. */
export function createWaveWaker({ pool, client, listener, now }: WakerDeps, onChange: () => void): WaveWaker {
  let heard = { isAll: true, fleets: new Set<string>(), hosts: new Set<string>() };
  let isClosed = false;
  const offs = [
    listener.on(CHANNELS.rollouts, (payload) => {
      if (payload === undefined) heard.isAll = true;
      else heard.fleets.add(payload.slice(0, payload.indexOf("/")));
      onChange();
    }),
    listener.on(CHANNELS.agents, (payload) => {
      const change = readAgentChange(payload);
      if (change !== undefined && !isAboutStatus(change)) return;
      if (change === undefined || heard.hosts.size > MOST_HOSTS) heard.isAll = true;
      else for (const host of change.hosts) heard.hosts.add(host);
      onChange();
    }),
  ];
  return {
    wake: async () => {
      const { isAll, fleets, hosts } = heard;
      heard = { isAll: false, fleets: new Set(), hosts: new Set() };
      try {
        for (const wave of await readWavesToWake(pool, { isAll, fleets: [...fleets], hosts: [...hosts] }, now())) {
          if (isClosed) return;
          await signalWave(client, wave.workflowId);
          await unparkWave(pool, wave);
        }
      } catch (error) {
        heard.isAll = true;
        throw error;
      }
    },
    close: () => {
      isClosed = true;
      for (const off of offs) off();
    },
  };
}

/** Wakes parked waves until the returned function is called. */
export function keepWakingWaves(deps: WakerDeps): () => Promise<void> {
  const { leastWakeMs } = timingsOf(deps);
  const followStock = createStockFollower(deps);
  let [isRung, isStopped] = [false, false];
  let running: Promise<void> | undefined;
  const wake = async (): Promise<void> => {
    await waker.wake();
    if (!isStopped) await followStock();
  };
  const work = async (): Promise<void> => {
    while (isRung && !isStopped) {
      isRung = false;
      const restMs = await wake().then(() => leastWakeMs, retrySoon);
      await new Promise((resolve) => setTimeout(resolve, restMs));
    }
    running = undefined;
  };
  const retrySoon = (err: unknown): number => {
    deps.log.warn({ err }, "failed to wake waiting waves; retrying");
    isRung = true;
    return 4 * leastWakeMs;
  };
  const ring = (): void => {
    isRung = true;
    if (!isStopped) running ??= work();
  };
  const waker = createWaveWaker(deps, ring);
  const timer = setInterval(ring, SWEEP_MS).unref();
  ring();
  return async () => {
    isStopped = true;
    clearInterval(timer);
    waker.close();
    await running;
  };
}

async function signalWave(client: Client, workflowId: string): Promise<void> {
  try {
    await client.withDeadline(Date.now() + SIGNAL_WITHIN_MS, () =>
      client.workflow.getHandle(workflowId).signal(refresh, { cause: "changed" }),
    );
  } catch (error) {
    if (!(error instanceof WorkflowNotFoundError)) throw error;
  }
}

/** Updates the artifact notes of parked rollouts when archives lose or regain copies. */
function createStockFollower(deps: WakerDeps): () => Promise<void> {
  let followed: string | undefined;
  let checkedMs = Number.NEGATIVE_INFINITY;
  return async () => {
    if (performance.now() - checkedMs < SWEEP_MS / 2) return;
    checkedMs = performance.now();
    const stock = await readArtifactStock(deps.pool);
    if (stock === followed) return;
    for (const name of await readParkedRollouts(deps.pool)) await updateArtifactsNote(deps, name, deps.now());
    followed = stock;
  };
}
