/** Ends the wait for an API process that is gone: it is forgotten, or all fleets are held in place of its stop. */
import type { Logger } from "pino";
import { readMark } from "../api/stops/stop-marks.ts";
import { evaluateAbsence, lostStopReason, type AbsentProcess } from "../domain/rollout/absent-process.ts";
import { transaction, type Pool } from "../store/database.ts";
import { readListenerSession, type Listener } from "../store/listen.ts";
import { announceProcesses, forgetAbsent, readProcesses, type ApiProcess } from "../store/stops/api-processes.ts";
import { holdForLostStop } from "../store/stops/lost-stop.ts";
import { repeat } from "./repeat.ts";
import type { Role } from "./supervise.ts";

type Deps = {
  pool: Pool;
  listener: Pick<Listener, "id">;
  folder: string;
  role: Role;
  log: Pick<Logger, "debug" | "error">;
};
type Seen = Omit<AbsentProcess, "mark" | "absentMs"> & { absentFromMs?: number };

const CHECK_MS = 1_000;

export function watchApiProcesses(deps: Deps): () => Promise<void> {
  const check = createProcessCheck(deps);
  return repeat(
    CHECK_MS,
    () => check(performance.now()),
    (err) => deps.log.debug({ err }, "failed to check the API processes; retrying"),
  );
}

export function createProcessCheck(deps: Deps): (nowMs: number) => Promise<void> {
  let known: Map<number, Seen> | undefined;
  /** This process's database session at the last check, if that check succeeded. */
  let session: string | undefined;
  return async (nowMs) => {
    const earlier = session;
    session = undefined;
    const processes = await readProcesses(deps.pool);
    const current = await readListenerSession(deps.pool, deps.listener.id);
    const isUnbroken = current !== undefined && current === earlier;
    const observed = processes.map((it): [ApiProcess, Seen] => {
      const present = { hadStop: it.hasStop, isWitnessed: true, isPredecessor: false };
      if (it.isPresent) return [it, present];
      const before: Seen = known?.get(it.id) ?? { ...present, isPredecessor: known === undefined };
      const absence = isUnbroken
        ? { absentFromMs: before.absentFromMs ?? nowMs }
        : { absentFromMs: nowMs, isWitnessed: false };
      return [it, { ...before, ...absence, hadStop: before.hadStop || it.hasStop }];
    });
    known = new Map(observed.map(([{ id }, seen]) => [id, seen]));
    for (const [it, { absentFromMs, ...seen }] of observed)
      if (absentFromMs !== undefined)
        await settle(deps, it, { ...seen, mark: readMark(deps.folder, it.id), absentMs: nowMs - absentFromMs });
    session = current;
  };
}

async function settle({ pool, role, log }: Deps, { id, machine }: ApiProcess, facts: AbsentProcess): Promise<void> {
  const verdict = evaluateAbsence(facts);
  // While no API process runs, waiting delays nothing, and the next one may have the mark.
  if (verdict === "wait" || (verdict === "unknown" && role !== "api")) return;
  const reason = verdict === "no_stop" ? undefined : lostStopReason(machine, verdict === "lost_stop");
  const isSettled = await transaction(pool, async (tx) => {
    if (!(await forgetAbsent(tx, id))) return false;
    if (reason !== undefined) await holdForLostStop(tx, reason, new Date());
    return true;
  });
  if (!isSettled) return;
  if (reason !== undefined) log.error({}, `all fleets are frozen, and open rollouts are paused: ${reason}`);
  await announceProcesses(pool);
}
