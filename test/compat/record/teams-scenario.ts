/**
 * Adds two teams to the standalone installation. All other files are shared.
 *
 *   pay-db    of `payments`, selects `role: db`. #2 brought a change of the shared blueprint `teams`
 *   shop-web  of `shop`, whose changes are withheld: it keeps its parameters, and a copy of the blueprint.
 *             A user has paused the withheld commit that changes its version
 *   shop-eu   of `shop`, selects `region: eu` with a higher priority than `pay-db`, but later. It has no hosts
 *   shop-db   of `shop`, is only in Git: it would take the host of `pay-db`
 *
 * The simulator `late` is never started. Its host matches both `pay-db` and `shop-eu`.
 */
import { mkdir } from "node:fs/promises";
import { join } from "node:path";
import { editYaml } from "../../../src/demo/stage/repository.ts";
import { writeYaml } from "../../../src/embedded/files.ts";
import { control, untilEqual, untilStates, type Standalone } from "../support/standalone.ts";
import type { Commit } from "./access-scenario.ts";
import { BLUEPRINT, writeObject } from "./scenario.ts";

export const OWNERSHIP = {
  sharedFolders: ["."],
  teams: [
    { name: "shop", folders: ["shop"], fleets: ["shop-*"], destinations: ["*.shop.example.com:4317"] },
    { name: "payments", folders: ["payments"], fleets: ["pay-*"] },
  ],
};

const group = (name: string, attributes: object) => ({ name, hosts: 1, step: "50ms", attributes });
export const TEAM_GROUPS = [group("web", { role: "web" }), group("ledger", { role: "db" })];

const writeFleet = (work: string, file: string, matchLabels: object, more: object = {}): Promise<void> =>
  writeObject(work, "Fleet", file, {
    selector: { matchLabels },
    blueprint: "teams",
    version: { target: "0.161.0" },
    rolloutPolicy: "direct",
    ...more,
  });

export async function writeTeamFleets(work: string): Promise<void> {
  for (const { name } of OWNERSHIP.teams) await mkdir(join(work, name));
  await writeObject(work, "Blueprint", "blueprints/teams", BLUEPRINT);
  await writeFleet(work, "payments/pay-db", { role: "db" });
  await writeFleet(work, "shop/shop-web", { role: "web" });
}

export async function playTeamsScenario(it: Standalone, commit: Commit): Promise<void> {
  await writeYaml(join(it.path, "sim/late.yaml"), { groups: [group("late", { role: "db", region: "eu" })] });
  await untilStates(it, { "pay-db/1": "succeeded", "shop-web/1": "succeeded" });
  await commit("A fleet for a region", (work) => writeFleet(work, "shop/shop-eu", { region: "eu" }, { priority: 5 }));
  await untilEqual(() => withheldOf(it, "shop-eu"), false);
  await commit("Shop takes the hosts of payments, and a shared blueprint changes", async (work) => {
    await writeFleet(work, "shop/shop-db", { "host.name": "ledger-0001" }, { priority: 9 });
    await editYaml(join(work, "shop/shop-web.yaml"), ["spec", "parameters"], { verbosity: "detailed" });
    await editYaml(join(work, "blueprints/teams.yaml"), ["spec", "parameters", "verbosity", "default"], "normal");
  });
  await untilStates(it, { "pay-db/2": "succeeded" });
  await untilEqual(() => withheldOf(it, "shop-web"), true);
  const stopped = await commit("A withheld change that a user stops", (work) =>
    editYaml(join(work, "shop/shop-web.yaml"), ["spec", "version", "target"], "0.162.0"),
  );
  await control(it, `pause --commit ${stopped} --reason recorded`);
}

/** Undefined until the fleet exists. */
async function withheldOf(it: Standalone, fleet: string): Promise<boolean | undefined> {
  const { items } = await it.get<{ items: { name: string; withheld?: object }[] }>("/fleets");
  const found = items.find(({ name }) => name === fleet);
  return found && found.withheld !== undefined;
}
