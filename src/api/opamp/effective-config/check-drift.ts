/**
 * Detects drift between the sent and the effective configuration. It runs in the background, in small batches and with
 * a CPU budget, so that parsing YAML for 10,000 reconnecting hosts does not delay their messages. Pending work is
 * stored in rows, so another process can take it over.
 */
import { setTimeout as pause } from "node:timers/promises";
import { compareConfig, driftOf } from "../../../domain/agents/config-compare.ts";
import {
  lockDriftDue,
  requeueDrifted,
  writeDrift,
  type DriftCase,
  type DriftVerdict,
} from "../../../store/agent/agent-config.ts";
import { notifyAgentChanges } from "../../../store/agent/agents.ts";
import { keyedTransaction, type Pool } from "../../../store/database.ts";
import { parseSent, readEffective } from "./effective-config.ts";
import type { ConfigCipher } from "./encryption.ts";
import { createSectionReader } from "./section-reader.ts";

export type DriftChecker = { stop: () => Promise<void> };
type Checked = { checked: number; hasMore: boolean };
type Deps = { pool: Pool; seal: ConfigCipher; onError: (error: unknown) => void };

/** Bounds of the batch size, which is twice the number of agents that the previous batch checked. */
const BATCH = { least: 10, most: 50 };
/** A batch ends early after this time, because it blocks the event loop and the writes of its agents. */
const BATCH_MS = 20;
const LOOK_MS = 1_000;
/** The pause after a batch, as a multiple of the batch's duration. */
const REST = 3;
const MAX_PATHS = 100;
/**
 * Stored drift may come from the rules of an older release, so it is checked again at these times after the start. The
 * second pass covers a rolling upgrade, in which an older process can still take part of the first.
 */
const RECHECK_AFTER_MS: readonly number[] = [0, 10 * 60_000];

export function createDriftChecker({ pool, seal, onError }: Deps): DriftChecker {
  const ending = new AbortController();
  const rechecksAtMs = RECHECK_AFTER_MS.map((ms) => performance.now() + ms);
  let limit = BATCH.least;
  const step = async (evaluate: Evaluate): Promise<Checked> => {
    if (performance.now() >= (rechecksAtMs[0] ?? Infinity)) {
      await requeueDrifted(pool);
      rechecksAtMs.shift();
    }
    const { checked, hasMore } = await checkSome(pool, evaluate, limit);
    limit = Math.min(BATCH.most, Math.max(BATCH.least, 2 * checked));
    return { checked, hasMore };
  };
  const work = async (): Promise<void> => {
    let evaluate = createEvaluator(seal, onError);
    while (!ending.signal.aborted) {
      const startMs = performance.now();
      const { checked, hasMore } = await step(evaluate).catch((error: unknown) => {
        onError(error);
        return { checked: 0, hasMore: false };
      });
      if (checked === 0) evaluate = createEvaluator(seal, onError);
      const restMs = hasMore ? REST * (performance.now() - startMs) : LOOK_MS;
      await pause(restMs, undefined, { signal: ending.signal, ref: false }).catch(() => undefined);
    }
  };
  const running = work();
  return {
    async stop() {
      ending.abort();
      await running;
    },
  };
}

async function checkSome(pool: Pool, evaluate: Evaluate, limit: number): Promise<Checked> {
  return keyedTransaction(pool, async (tx) => {
    const cases = await lockDriftDue(tx, limit);
    if (cases.length === 0) return { checked: 0, hasMore: false };
    const verdicts: DriftVerdict[] = [];
    const untilMs = performance.now() + BATCH_MS;
    for (const one of cases) {
      verdicts.push(evaluate(one));
      if (performance.now() > untilMs) break;
    }
    const changed = await writeDrift(tx, verdicts);
    await notifyAgentChanges(tx, [{ scope: "status", hosts: changed }]);
    return { checked: verdicts.length, hasMore: cases.length === limit || verdicts.length < cases.length };
  });
}

type Evaluate = (one: DriftCase) => DriftVerdict;

/**
 * Creates a drift evaluator that parses shared sections only once. Its verdict is empty if either configuration is
 * missing or unreadable.
 */
function createEvaluator(seal: ConfigCipher, onError: Deps["onError"]): Evaluate {
  const readSent = createSectionReader(parseSent);
  const compare: Evaluate = ({ uid, effective, of, body, isAcknowledged }) => {
    const none = { uid, of: null, paths: null };
    if (effective === null || of === null || body === null) return none;
    const running = readEffective(seal, effective, [body]);
    const sent = readSent(body.toString("utf8"));
    if (running?.merged === undefined || sent === undefined) return none;
    const paths = driftOf(compareConfig(sent, running.merged, running.masksFor(of.toString("hex"))), isAcknowledged);
    return paths === null ? none : { uid, of, paths: paths.slice(0, MAX_PATHS).map((path) => path.slice(0, 500)) };
  };
  return (one) => {
    try {
      return compare(one);
    } catch (error) {
      // Without a verdict the agent would stay due, and fail every later batch.
      onError(new Error(`failed to compare the effective configuration of agent ${one.uid}`, { cause: error }));
      return { uid: one.uid, of: null, paths: null };
    }
  };
}
