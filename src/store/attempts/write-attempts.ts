/**
 * The only module that writes `attempts`; `scripts/single-writers.test.ts` checks that. `transition` decides each change.
 * Lock the rollout's row first.
 */
import {
  newAttempt,
  transition,
  type AttemptEvent,
  type AttemptFields,
  type AttemptPatch,
  type AttemptState,
} from "../../domain/rollout/attempt/transition.ts";
import type { Db } from "../database.ts";
import { msOf } from "../epoch-ms.ts";
import { jsonb } from "../jsonb.ts";

type RolloutName = { fleet: string; n: number };
export type AttemptKey = RolloutName & { host: string; attempt: number };
export type CurrentAttempt = AttemptState & { host: string; attempt: number };
/** An event, or a function that picks one for each attempt. The function returns undefined to skip an attempt. */
type EventOf = AttemptEvent | ((attempt: CurrentAttempt) => AttemptEvent | undefined);

/**
 * Applies an event to the current attempt of each of these hosts, or to all open attempts of the rollout.
 * Returns the attempts that changed, as they were before.
 */
export async function changeAttempts(
  tx: Db,
  name: RolloutName,
  hosts: readonly string[] | "open",
  eventOf: EventOf,
  now: Date,
): Promise<CurrentAttempt[]> {
  if (hosts.length === 0) return [];
  const changes = new Map<string, { before: CurrentAttempt; patch: AttemptPatch }>();
  for (const before of await readCurrent(tx, name, hosts)) {
    const event = typeof eventOf === "function" ? eventOf(before) : eventOf;
    const patch = event && transition(before, event, now.getTime());
    if (patch !== undefined) changes.set(before.host, { before, patch });
  }
  if (changes.size === 0) return [];
  const records = Array.from(changes, ([host, { before, patch }]) => [
    host,
    { ...toColumns(patch), attempt: before.attempt, was: before.phase },
  ]);
  // No join is used, because PostgreSQL would plan it for a single open attempt (see store/statistics).
  const { rows } = await tx.query<{ host: string }>(
    `update attempts a set (${COLUMN_LIST}) = (select ${COLUMN_LIST} from jsonb_populate_record(a, $4::jsonb -> a.host::text))
      where a.fleet = $1 and a.n = $2 and a.host = any($3::uuid[])
        and (a.attempt = ($4::jsonb -> a.host::text ->> 'attempt')::int and a.phase = $4::jsonb -> a.host::text ->> 'was') is true
      returning a.host`,
    [name.fleet, name.n, [...changes.keys()], jsonb(Object.fromEntries(records))],
  );
  return rows.flatMap(({ host }) => changes.get(host)?.before ?? []);
}

/** Inserts attempts. The caller must already have written each target's row with the new attempt number. */
export async function addAttempts(tx: Db, attempts: readonly (AttemptKey & AttemptPatch)[], now: Date): Promise<void> {
  if (attempts.length === 0) return;
  const records = attempts.map(({ fleet, n, host, attempt, ...given }) => ({
    fleet,
    n,
    host,
    attempt,
    ...toColumns(newAttempt(given, now.getTime())),
  }));
  await tx.query(
    `insert into attempts (fleet, n, host, attempt, ${COLUMN_LIST})
     select fleet, n, host, attempt, ${COLUMN_LIST} from jsonb_populate_recordset(jsonb_populate_record(null::attempts, $2), $1)`,
    [jsonb(records), jsonb(toColumns(DEFAULTS))],
  );
}

/** For history retention. Delete their offers first. */
export async function deleteAttempts(db: Db, attempts: readonly AttemptKey[]): Promise<number> {
  const { rowCount } = await db.query(
    `delete from attempts where (fleet, n, host, attempt) in
       (select fleet, n, host, attempt from jsonb_to_recordset($1) as x(fleet text, n int, host uuid, attempt int))`,
    [jsonb(attempts)],
  );
  return rowCount ?? 0;
}

/** For history retention: every attempt of these targets, or of the whole rollout. Delete their offers first. */
export async function deleteAttemptsOf(db: Db, { fleet, n }: RolloutName, hosts?: readonly string[]): Promise<void> {
  const which = hosts === undefined ? "$3::uuid[] is null" : "host = any($3::uuid[])";
  await db.query(`delete from attempts where fleet = $1 and n = $2 and ${which}`, [fleet, n, hosts ?? null]);
}

async function readCurrent(
  db: Db,
  { fleet, n }: RolloutName,
  hosts: readonly string[] | "open",
): Promise<CurrentAttempt[]> {
  const { rows } = await db.query<CurrentAttempt>(
    `select host, attempt, phase, direction, intent, wave, code, error, failure_class as "failureClass", flow,
        ${msOf("health_from")} as "healthFromMs", ${msOf("silent_from")} as "silentFromMs", ${msOf("finished_at")} as "finishedMs"
       from attempts where fleet = $1 and n = $2 and not is_replaced
        and ${hosts === "open" ? "$3::uuid[] is null and finished_at is null" : "host = any($3::uuid[])"}`,
    [fleet, n, hosts === "open" ? null : hosts],
  );
  return rows;
}

const COLUMNS: Record<keyof AttemptFields, string> = {
  phase: "phase",
  direction: "direction",
  intent: "intent",
  wave: "wave",
  part: "part",
  code: "code",
  error: "error",
  failureClass: "failure_class",
  sinceMs: "since",
  progressMs: "progress_at",
  offeredMs: "offered_at",
  deadlineMs: "deadline_at",
  notBeforeMs: "not_before",
  healthFromMs: "health_from",
  silentFromMs: "silent_from",
  regressedMs: "regressed_at",
  finishedMs: "finished_at",
  hostAttemptNanos: "host_attempt_nanos",
  percent: "percent",
  steps: "steps",
  exitedPids: "exited_pids",
  flow: "flow",
  paired: "paired",
  fallbackConfig: "fallback_config_hash",
  ranVersion: "ran_version",
  stepBack: "step_back",
  seenAttempt: "seen_attempt",
};
const COLUMN_LIST = Object.values(COLUMNS).join(", ");
const DEFAULTS: AttemptPatch = { error: "", percent: 0, steps: [], exitedPids: [], paired: false };

/** Converts a patch to JSON, keyed by column name, that PostgreSQL can cast to the columns' types. */
function toColumns(patch: AttemptPatch): Record<string, unknown> {
  const columns: Record<string, unknown> = {};
  for (const [field, value] of Object.entries(patch) as [keyof AttemptFields, unknown][])
    if (field.endsWith("Ms") && typeof value === "number") columns[COLUMNS[field]] = new Date(value).toISOString();
    else if (field === "fallbackConfig" && typeof value === "string") columns[COLUMNS[field]] = `\\x${value}`;
    else columns[COLUMNS[field]] = typeof value === "bigint" ? value.toString() : value;
  return columns;
}
