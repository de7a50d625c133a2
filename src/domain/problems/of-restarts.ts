/** What the restarts of a rollout have lost. The rollout may have succeeded, and skipped lines can wait for a reload. */
import { summarizeLosses, type HostLoss } from "../flow-graph/queue-loss.ts";
import { plural } from "../plural.ts";
import { advice, BARE, type Problem, type RolloutRef } from "./problem.ts";

/** `losses`: oldest first. A rollout that one of the `listed` problems names keeps that as its only advice. */
export const problemsOfRestarts = (losses: readonly (HostLoss & RolloutRef)[], listed: readonly Problem[]): Problem[] =>
  [...Map.groupBy(losses, ({ fleet, n }) => `${fleet}/${n}`)].flatMap(([name, own]): Problem | [] => {
    const [first, loss] = [own[0], summarizeLosses(own)];
    if (first === undefined || loss === undefined) return [];
    if (listed.some(({ rollout }) => rollout?.fleet === first.fleet && rollout.n === first.n)) return [];
    const outcome = loss.isPending ? "left data unsent" : loss.isCertain ? "lost data" : "may have lost data";
    return {
      ...BARE,
      id: `restart_loss ${name}`,
      kind: "restart_loss",
      severity: "warning",
      headline: `Restarts for rollout ${name} ${outcome}`,
      subject: name,
      fleets: [first.fleet],
      rollout: { fleet: first.fleet, n: first.n },
      extent: plural(loss.hosts, "host"),
      hosts: [...new Map(own.map(({ host: uid, hostName }) => [uid, { uid, hostName }])).values()],
      sinceMs: loss.atMs,
      evidence: [loss.message],
      action: advice(loss.todo, `myrctl describe rollout ${name}`),
      page: `/rollouts/${name}`,
    };
  });
