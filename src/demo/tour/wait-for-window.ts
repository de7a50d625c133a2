/** The tour's last chapter: a change waits for its maintenance window, and starts when the clock is moved into it. */
import { join } from "node:path";
import { poke, WORKFLOW_IDS } from "../../temporal/messages.ts";
import { editYaml } from "../stage/repository.ts";
import { everybodyRuns, finish, FLEET, historyIsClosed, type Tour } from "./parts.ts";

const HOUR_MS = 3_600_000;
const A_BIT_MS = 60_000;
const EVERY_DAY = ["mon", "tue", "wed", "thu", "fri", "sat", "sun"];

/** `n`: the resulting rollout. `version`: the version that all hosts run, before and after. */
export async function waitForWindow(tour: Tour, n: number, version: string): Promise<void> {
  const { facts, api, stage } = tour;
  facts.chapter("A change waits for its maintenance window, and starts when the clock is moved forward");
  // The window opens at least an hour from now, so a slow run cannot reach it.
  const opensMs = Math.ceil(Date.now() / HOUR_MS) * HOUR_MS + HOUR_MS;
  await commitWithWindow(tour, opensMs);
  await facts.until(
    "the rollout waits and shows when the window opens",
    async () => {
      const { state, next } = await api.rollout(FLEET, n);
      return state === "waiting_window" && next?.at === new Date(opensMs).toISOString();
    },
    { seen: async () => JSON.stringify((await api.rollout(FLEET, n)).next) },
  );
  await facts.check("no host has started", async () => {
    const { counts, total } = await api.rollout(FLEET, n);
    return counts.pending === total ? "" : JSON.stringify(counts);
  });
  await stage.programs.get("myriarchd")?.stop();
  stage.programs.set("myriarchd", await stage.server.start(opensMs + A_BIT_MS - Date.now()));
  // The hosts must have reconnected before the planner is woken.
  await everybodyRuns(tour, version);
  // Temporal's timers run on the real clock, so the planner would notice the open window only at its next check, in a minute.
  await tour.temporal.workflow.getHandle(WORKFLOW_IDS.reconcile).signal(poke, { cause: "the clock was put forward" });
  await finish(tour, n, "succeeded");
  await everybodyRuns(tour, version);
  await historyIsClosed(tour, n);
}

const commitWithWindow = ({ stage }: Tour, opensMs: number): Promise<string> =>
  stage.repository.commit("Smaller batches, and a daily one-hour maintenance window", async (work) => {
    const clock = (ms: number): string => new Date(ms).toISOString().slice(11, 16);
    const window = { days: EVERY_DAY, start: clock(opensMs), end: clock(opensMs + HOUR_MS), timezone: "UTC" };
    await editYaml(join(work, "policies/at-once.yaml"), ["spec", "maintenanceWindows"], [window]);
    await editYaml(join(work, "blueprints/demo.yaml"), ["spec", "config", "processors", "batch"], { timeout: "2s" });
  });
