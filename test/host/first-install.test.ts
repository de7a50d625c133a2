/** A host that has never had a collector, under the real supervisor. */
import { describe, it } from "vitest";
import { connectedHost, settled } from "./support/enrolled-host.ts";
import { openFleet } from "./support/fleet.ts";
import type { Host } from "./support/host.ts";
import { EXITS_AFTER_1500_MS, FIRST } from "./support/releases.ts";
import { operator, type Agent } from "./support/server.ts";
import { cannotBoot } from "./support/site.ts";

const inState = (host: Host, state: NonNullable<Agent["firstInstall"]>["state"]): Promise<Agent> =>
  host.updater(({ firstInstall }) => firstInstall?.state === state);

describe.skipIf(cannotBoot)("a host without a collector", () => {
  it("is listed at once, reports a failed first install, and then gets a good release and its configuration", async (test) => {
    const { expect } = test;
    const host = await connectedHost(test, "first-install");
    await inState(host, "no_fleet");
    expect(await operator(`npx myrctl agents list --host ${host.name}`)).toMatch(/^first-install .* no_fleet /m);

    const fleet = openFleet(host.name);
    await fleet.commit({});
    expect((await inState(host, "no_version")).fleet).toBe(fleet.name);

    await fleet.commit({ version: EXITS_AFTER_1500_MS });
    const { firstInstall } = await inState(host, "failed");
    expect(firstInstall).toMatchObject({ version: EXITS_AFTER_1500_MS, failures: 1 });
    expect(firstInstall?.lastError).toMatch(/\bhealth:/);
    // Wait until the failed install's collector is offline. Until then, myrctl explains it instead of the updater.
    await host.collector(({ connected }) => !connected);
    expect(JSON.parse(await operator(`npx myrctl explain agent ${host.name} -o json`))).toMatchObject({
      verdict: "failed",
    });
    expect((await host.exec("test -e /opt/otelcol/current")).code).toBe(1);

    await fleet.commit({ version: FIRST });
    await settled(host, FIRST);
    await host.deliverLog();
    await host.updater((updater) => updater.firstInstall === null && updater.link.state === "linked");
    await host.explain(({ verdict }) => verdict === "in_sync");
  });
});
