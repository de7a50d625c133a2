/** A chapter of the tour: a configuration is valid and healthy but loses data, and gets no further than the canary. */
import { join } from "node:path";
import type { z } from "zod";
import type { agentFlow, fleetFlow } from "../../domain/api-schemas/data-flow.ts";
import { editYaml } from "../stage/repository.ts";
import { commitPolicy } from "./commit-policy.ts";
import { describeRollout, FLEET, FLEET_FILE, rolloutCount, type Tour } from "./parts.ts";

/** `n` is the number of the rollout that this chapter starts. The repository is restored afterwards. */
export async function loseData(tour: Tour, n: number): Promise<void> {
  const { facts, api, stage } = tour;
  facts.chapter("A filter drops every metric: the collector is healthy, but the data flow gate stops it at the canary");
  await facts.until("the demo hosts deliver metrics", () => areDelivering(tour));
  await facts.until("the fleet lists the services that its hosts count", async () => {
    const { services } = await api.get<z.output<typeof fleetFlow>>(`/api/v1/fleets/${FLEET}/flow`);
    return services?.items.some(
      ({ name, hosts }) => name === "audit" && hosts === stage.hosts.length + stage.simulated,
    );
  });
  await usePolicy(tour, "demo");
  await stage.repository.commit("Filter noisy metrics", addFilter);
  await facts.until("the threshold paused the rollout", async () => (await api.rollout(FLEET, n)).holds.threshold, {
    seen: () => describeRollout(tour, n),
  });
  await facts.check(
    "the canary failed with the class data_flow and was reverted, and no other host started",
    async () => {
      const begun = (await api.targets(FLEET, n)).filter(({ phase }) => phase !== "pending");
      const last = begun[0]?.attempts.at(-1);
      return begun.length === 1 && last?.phase === "rolled_back" && last.failureClass === "data_flow"
        ? ""
        : JSON.stringify(begun);
    },
  );
  const flow = (await api.rollout(FLEET, n)).waves[0]?.dataFlow;
  await facts.check(`the rollout shows why: ${flow?.finding ?? ""}`, () => {
    const { before, after } = flow?.updated ?? {};
    return (before?.metrics.sent ?? 0) > 0 && after?.metrics.sent === 0 ? "" : JSON.stringify(flow);
  });
  await facts.until("the canary delivers again", () => areDelivering(tour));
  await stage.repository.revert(1);
  await finishSuperseded(tour, n);
  await facts.check("reverting the commit needs no rollout", () => rolloutCount(tour, n));
  await usePolicy(tour, "at-once");
}

const usePolicy = (tour: Tour, name: string): Promise<void> =>
  commitPolicy(tour, `Use the policy ${name}`, (work) =>
    editYaml(join(work, FLEET_FILE), ["spec", "rolloutPolicy"], name),
  );

const finishSuperseded = ({ facts, api }: Tour, n: number): Promise<unknown> =>
  facts.until(`rollout ${FLEET}/${n} is superseded`, async () => (await api.rollout(FLEET, n)).state === "superseded");

export async function addFilter(work: string): Promise<void> {
  const blueprint = join(work, "blueprints/demo.yaml");
  await editYaml(blueprint, ["spec", "config", "processors", "filter"], { metrics: { metric: ["true"] } });
  await editYaml(
    blueprint,
    ["spec", "config", "service", "pipelines", "metrics", "processors"],
    ["filter", "resource", "batch"],
  );
}

async function areDelivering({ api, stage }: Tour): Promise<boolean> {
  const collectors = (await api.collectors()).filter(({ hostName }) =>
    stage.hosts.some(({ name }) => name === hostName),
  );
  const flows = await Promise.all(
    collectors.map(({ uid }) => api.get<z.output<typeof agentFlow>>(`/api/v1/agents/${uid}/flow`)),
  );
  return flows.every(
    ({ current }) =>
      current !== null && current.windowSeconds >= 1 && current.rates.signals.some(({ sent }) => sent > 0),
  );
}
