/** The list of problems names each cause once, and advises nothing that accepts a loss. */
import type { Problem } from "../../../src/domain/problems/problem.ts";
import { readDrops } from "../../../src/store/data-flow/accept-drops.ts";
import type { Pool } from "../../../src/store/database.ts";
import { readFleetProblems } from "../../../src/store/problems/fleet-problems.ts";
import { readRollout } from "../../../src/store/rollout/rollouts.ts";
import type { Views } from "../support/views.ts";

const repeated = (keys: string[]): string[] => keys.filter((key, at) => keys.indexOf(key) < at);

/** A host of the model has one collector with one exporter, so two entries on its state or data have the same cause. */
const isAboutCollector = ({ kind }: Problem): boolean =>
  kind === "export_failing" || (kind.startsWith("host_") && kind !== "host_drifted" && kind !== "host_unassigned");

export function* listedTwice(problems: readonly Problem[], changed: ReadonlySet<string>): Iterable<string> {
  yield* repeated(problems.map((it) => it.id));
  yield* repeated(problems.map((it) => `${it.subject}: ${it.headline} ${it.evidence.join()}`));
  yield* repeated(problems.flatMap((it) => (it.rollout === null ? [] : `${it.rollout.fleet}/${it.rollout.n}`)));
  yield* repeated(problems.filter(isAboutCollector).flatMap((it) => it.hosts.map(({ uid }) => uid)));
  const down = problems.flatMap((it) => (it.kind === "host_offline" || it.kind === "host_unhealthy" ? it.hosts : []));
  for (const { uid, hostName } of problems.flatMap((it) =>
    it.rollout === null || it.kind === "host_offline" ? [] : it.hosts,
  ))
    if (changed.has(hostName) && down.some((it) => it.uid === uid)) yield `${hostName} is down, and stops a rollout`;
}

/** `isLosing`: the model knows that an updated host loses its data, whatever the server has found. */
export function* badAdvice(api: Views["api"], acceptsLoss: boolean, isLosing = false): Iterable<string> {
  const { state, waitsFor, advice, controls, holds, ending, problems = [] } = api;
  if (
    (state === "paused" || state === "waiting_approval") &&
    waitsFor === "person" &&
    problems.length !== Number(ending === null || ending === "rollback")
  )
    yield `a rollout that waits for a user has ${problems.length} problems`;
  const overrides = ending === null && ["data_flow", "no_evidence", "analysis"].some((it) => it in holds);
  if (advice.primary === "resume" && (acceptsLoss || overrides)) yield "resume would accept a loss or override a gate";
  if (isLosing && ending === null && ["approve", "resume", "promote"].includes(advice.primary ?? ""))
    yield `${advice.primary} would spread a loss`;
  for (const { action, headline } of problems) {
    if (headline === "" || action.text === "") yield "a problem lacks its headline or action";
    if (action.control === null) continue;
    if (action.control !== advice.primary) yield `${action.control} is not the main button, ${advice.primary}`;
    if (!controls.some((it) => it.name === action.control && it.allowed)) yield `${action.control} is not allowed`;
  }
}

export async function faultsOfProblems(pool: Pool, { api }: Views, now: Date, isLosing: boolean): Promise<string[]> {
  const row = api.advice.primary === "resume" ? await readRollout(pool, api.fleet, api.n) : undefined;
  const drops = row && (await readDrops(pool, row));
  const { problems } = await readFleetProblems(pool, null, now);
  const { rows } = await pool.query<{ name: string }>(
    `select host_name as name from targets join attempts using (fleet, n, host, attempt) group by 1 having bool_and(phase <> 'rolled_back')`,
  );
  return [
    ...Array.from(listedTwice(problems, new Set(rows.map(({ name }) => name))), (it) => `listed twice: ${it}`),
    ...badAdvice(api, drops !== undefined && drops.allowances.length + drops.hosts.length > 0, isLosing),
  ];
}
