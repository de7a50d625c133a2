/** Simulates other users during a rollout, who set and lift freezes and commit unrelated changes. */
import { join } from "node:path";
import { editYaml } from "../../src/demo/stage/repository.ts";
import { demand } from "../breach.ts";
import { post } from "../rollout/operator.ts";
import { sleep, type Run } from "../rollout/run.ts";
import { FLEET, type Stage } from "../rollout/stage.ts";
import type { Freeze, SentOffer } from "./check.ts";
import type { PlannedFreeze } from "./plan.ts";

/** Longer than any injected outage of the API or the database. */
const ANSWER_MS = 120_000;

/** Resolves with the freezes that were set. Each is lifted, also when the rollout ends first. */
export async function freezeAndLift(
  { stage, note, signal }: Run,
  planned: readonly PlannedFreeze[],
): Promise<Freeze[]> {
  const startedAt = performance.now();
  const freezes: Freeze[] = [];
  for (const { atMs, forMs, scope } of planned) {
    await sleep(startedAt + atMs - performance.now(), signal);
    if (signal.aborted) break;
    const body = { reason: "chaos", ...(scope === "one fleet" && { fleet: FLEET }) };
    await insist(stage, "freezes", body);
    const answeredAt = performance.now();
    note(`froze ${scope}`);
    await sleep(forMs, signal);
    freezes.push({ answeredAt, liftedAt: performance.now() });
    await insist(stage, "freezes/lift", body);
    note("unfroze");
  }
  return freezes;
}

async function insist(stage: Stage, path: string, body: object): Promise<void> {
  const answer = await post(stage, path, body, AbortSignal.timeout(ANSWER_MS));
  demand(answer?.outcome === "taken", `POST ${path} was ${answer?.outcome ?? "not answered"}`);
}

/** Changes the fleet's description and another fleet's configuration. The rollout must not be affected. */
export async function commitUnrelated({ stage, note, signal }: Run, commitsAtMs: readonly number[]): Promise<void> {
  const startedAt = performance.now();
  for (const atMs of commitsAtMs) {
    await sleep(startedAt + atMs - performance.now(), signal);
    if (signal.aborted) return;
    const label = `after-${(await stage.repository.head()).slice(0, 12)}`;
    await stage.repository.commit("Something unrelated", async (work) => {
      await editYaml(join(work, "fleets", `${FLEET}.yaml`), ["metadata", "description"], label);
      await editYaml(join(work, "fleets", "edge.yaml"), ["spec", "parameters", "gateway"], `${label}.example.com:4317`);
    });
    note("unrelated commit");
  }
}

/** Every forward offer that the server has sent, catch-up included. */
export async function readSentOffers({ pool }: Stage): Promise<SentOffer[]> {
  const { rows } = await pool.query<Omit<SentOffer, "at"> & { sentAt: Date }>(
    `select o.host, o.n || '/' || o.attempt as attempt, o.sent_at as "sentAt", t.first_config or r.is_revert as "isExempt"
       from offers o join targets t using (fleet, n, host) join rollouts r using (fleet, n)
      where o.direction = 'forward' and o.sent_at is not null`,
  );
  const origin = Date.now() - performance.now();
  return rows.map(({ sentAt, ...offer }) => ({ ...offer, at: sentAt.getTime() - origin }));
}
