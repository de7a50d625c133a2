/** Changes that the server reverts, under the real supervisors. */
import { describe, it, type TestContext } from "vitest";
import type { z } from "zod";
import { BASE_CONFIG } from "../../src/domain/agents/base-config.ts";
import type { targetDetail } from "../../src/domain/api-schemas/rollout.ts";
import { connectedHost, settled } from "./support/enrolled-host.ts";
import { collectorConfig, openFleet, type Fleet } from "./support/fleet.ts";
import type { Host } from "./support/host.ts";
import { EXITS_AFTER_20_S, FIRST } from "./support/releases.ts";
import { running } from "./support/running.ts";
import { api } from "./support/server.ts";
import { cannotBoot } from "./support/site.ts";

/** Passes the server's validation, but the collector rejects the unknown key. */
const REFUSED = collectorConfig({ batch: { no_such_key: true } });

const offersOf = async ({ name }: Host, n: number): Promise<string[]> =>
  (await api<z.output<typeof targetDetail>>(`/rollouts/${name}/${n}/targets/${name}`)).offers.map(
    ({ direction }) => direction,
  );

/** Resolves with the server's view once the collector of the new supervisor process is healthy. */
async function restartSupervisor(host: Host): ReturnType<Host["collector"]> {
  await host.run("systemctl stop opampsupervisor");
  await host.collector(({ connected }) => !connected);
  await host.run("systemctl start opampsupervisor");
  return host.collector(({ connected, health }) => connected && health.ok);
}

async function failFirstThenFix({ expect }: TestContext, host: Host): Promise<Fleet> {
  const fleet = openFleet(host.name);
  await fleet.commit({ version: FIRST, config: REFUSED });

  const { says } = await host.explain(({ verdict }) => verdict === "failed");
  expect(says).toContain("rolled back to its base configuration");
  await host.run("curl --fail --silent http://127.0.0.1:13133/");
  const { remoteConfig } = await restartSupervisor(host);
  expect(remoteConfig).toMatchObject({ hash: BASE_CONFIG.hash, status: "applied", state: "returned" });
  expect(await offersOf(host, 0)).toEqual(["forward", "take_back"]);

  await fleet.commit({ config: collectorConfig() });
  await settled(host, FIRST);
  await host.deliverLog();
  return fleet;
}

describe.skipIf(cannotBoot).concurrent("a first configuration that fails", () => {
  it("is reverted to the base configuration under the old supervisor, and a later crash-looping change is reverted too", async (test) => {
    const { expect } = test;
    const host = await connectedHost(test, "first-config-old", { supervisor: "old" });
    const fleet = await failFirstThenFix(test, host);
    const good = (await host.collector()).remoteConfig.hash;

    // The updater's health check ends before the first exit, so only the server's health wait can detect the crashes.
    const change = { version: EXITS_AFTER_20_S, config: collectorConfig({ batch: {} }), policy: { healthWait: "2m" } };
    const { rollout, target } = await fleet.rollOut(change);

    expect(target?.attempts).toMatchObject([{ phase: "rolled_back", failureClass: "health" }]);
    expect(await offersOf(host, rollout.n)).toEqual(["forward", "forward", "take_back", "take_back"]);
    expect(await host.collector()).toMatchObject({ version: FIRST, remoteConfig: { hash: good, status: "applied" } });
    expect(await running(host)).toMatchObject({ version: FIRST, processors: [] });
  });

  it("is reverted under the current supervisor, whose automatic rollback of a later change does not count as success", async (test) => {
    const { expect } = test;
    const supervisorSettings = { "agent.automatic_config_rollback": true };
    const host = await connectedHost(test, "first-config", { supervisorSettings });
    const fleet = await failFirstThenFix(test, host);
    const good = (await host.collector()).remoteConfig.hash;

    const { rollout, target } = await fleet.rollOut({ config: REFUSED });

    expect(rollout.state).not.toBe("succeeded");
    expect(target?.attempts).toMatchObject([{ phase: "rolled_back", failureClass: "configuration" }]);
    const { remoteConfig } = await restartSupervisor(host);
    expect(remoteConfig).toMatchObject({ hash: good, status: "applied", state: "returned" });
    await host.deliverLog();
    expect((await host.explain()).verdict).toBe("failed");
    expect(await offersOf(host, rollout.n)).toEqual(["forward", "take_back"]);
  });
});
