/**
 * Controls that arrive as Temporal messages. Temporal may deliver a message again, so refusals are stored too: a
 * refused message must not be accepted later, once the rollout's state would allow it.
 */
import { appendAudit } from "../auth/audit.ts";
import { applyControl, recallControl, type Applied } from "./controls.ts";
import { transaction, type Db, type Pool } from "../database.ts";
import { jsonb } from "../jsonb.ts";
import { answerKey, requestIdOf, type ControlCall } from "./rollout-requests.ts";

export type UnknownSignal = {
  fleet: string;
  n: number;
  key: string;
  name: string;
  claimed?: string | undefined;
  /** The workflow records no further unknown signal this hour. */
  limitReached: boolean;
};

/** Applies `call` unless it was answered before. */
export async function applyMessage(pool: Pool, call: ControlCall, now: Date): Promise<Applied> {
  const key = `refused:${answerKey(call, requestIdOf(call))}`;
  const before = (await recallControl(pool, call)) ?? (await readAnswer(pool, key));
  if (before !== undefined) return before;
  const applied = await applyControl(pool, call, now);
  if (applied.outcome === "refused") await remember(pool, key, call.principal, `rollout.${call.control}`, applied, now);
  return applied;
}

/** The stored response to an API request. It remains after the request's own row is deleted. */
export const recallRequest = (db: Db, call: ControlCall, request: string): Promise<Applied | undefined> =>
  readAnswer(db, answerKey(call, request));

/** Audits the signal as refused, once per key. */
export async function auditUnknownSignal(pool: Pool, signal: UnknownSignal, now: Date): Promise<void> {
  const { fleet, n, key, name, claimed, limitReached } = signal;
  const entry = { principal: "temporal-signal", claimed, action: "rollout.signal", object: `rollout/${fleet}/${n}` };
  const limit = limitReached ? "; further unknown signals are not recorded for up to an hour" : "";
  const detail = { via: "signal", signal: name, limitReached, because: `unknown signal name "${name}"${limit}` };
  await transaction(pool, async (tx) => {
    if (await remember(tx, `refused:${fleet}/${n}/${key}`, entry.principal, entry.action, {}, now))
      await appendAudit(tx, { ...entry, outcome: "refused", code: "invalid_request", detail }, now);
  });
}

async function readAnswer(db: Db, key: string): Promise<Applied | undefined> {
  const { rows } = await db.query<{ answer: Applied }>("select answer from idempotency where key = $1", [key]);
  return rows[0]?.answer;
}

/** False when the key is stored already. */
export async function remember(
  db: Db,
  key: string,
  principal: string,
  action: string,
  answer: object,
  now: Date,
): Promise<boolean> {
  const { rowCount } = await db.query(
    "insert into idempotency (key, principal, action, answer, at) values ($1, $2, $3, $4, $5) on conflict do nothing",
    [key, principal, action, jsonb(answer), now],
  );
  return rowCount === 1;
}
