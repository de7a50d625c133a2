/** A commit that changes version and configuration leaves the host on the new pair or on the old one, never on a mix. */
import { describe, it } from "vitest";
import { enrolledHost, settled } from "./support/enrolled-host.ts";
import { collectorConfig } from "./support/fleet.ts";
import { DOWNLOADS, type Host } from "./support/host.ts";
import { FIRST, WITHOUT_LIMITER, WITHOUT_RESOURCE, WITHOUT_RESOURCE_EXITS } from "./support/releases.ts";
import { running } from "./support/running.ts";
import { until } from "./support/server.ts";
import { cannotBoot } from "./support/site.ts";

const USES_RESOURCE = collectorConfig({ resource: { attributes: [{ key: "pair", value: "old", action: "upsert" }] } });
const USES_LIMITER = collectorConfig({ memory_limiter: { check_interval: "5s", limit_mib: 500 } });
const OLD_PAIR = { version: WITHOUT_LIMITER, processors: ["resource"] };
const NEW_PAIR = { version: WITHOUT_RESOURCE, processors: ["memory_limiter"] };
const SAVED_CONFIG = "/var/lib/opampsupervisor/last_recv_remote_config.dat";

/**
 * Runs the updater's test build until the next boot. It kills itself at `point` of an update, and systemd does not
 * restart it.
 */
async function killUpdaterAt(host: Host, point: string): Promise<void> {
  const dropIn = `[Service]
Restart=no
Environment="MYRIARCH_FAULT=kill:${point}"
ExecStart=
ExecStart=${DOWNLOADS}/faulty-updater run --config /etc/myriarch/updater.yaml
`;
  await host.write("/run/systemd/system/myriarch-updater.service.d/fault.conf", dropIn);
  await host.run("systemctl daemon-reload; systemctl restart myriarch-updater");
}

const updaterIsDead = (host: Host): Promise<unknown> =>
  until("the updater is killed", async () => (await host.exec("systemctl is-failed myriarch-updater")).code === 0);

describe.skipIf(cannotBoot).concurrent("version and configuration in one commit", () => {
  it("removes a component that the new release lacks, and restores both when a release fails", async (test) => {
    const { expect } = test;
    const { host, fleet } = await enrolledHost(test, "removed-component", { config: USES_RESOURCE });
    const before = await running(host);

    const alone = await fleet.rollOut({ version: WITHOUT_RESOURCE });
    expect(alone.target?.attempts).toMatchObject([
      { failureClass: "preflight", error: expect.stringContaining("processors/resource") },
    ]);
    expect(await running(host)).toEqual(before);

    const crashing = await fleet.rollOut({ version: WITHOUT_RESOURCE_EXITS, config: USES_LIMITER });
    expect(crashing.target?.attempts).toMatchObject([{ phase: "rolled_back", failureClass: "health" }]);
    expect(await running(host)).toMatchObject({ version: FIRST, processors: ["resource"] });
    await host.deliverLog();

    // Earlier stopped rollouts carried this version and this configuration, so an operator must resume this one.
    const stopped = await fleet.rollOut({ version: WITHOUT_RESOURCE });
    expect(Object.keys(stopped.rollout.holds)).toEqual(["earlier_stop"]);
    const together = await fleet.control(stopped.rollout, "resume");
    expect(together.rollout.state).toBe("succeeded");
    expect(await running(host)).toMatchObject(NEW_PAIR);
    await host.deliverLog();
  });

  it("updates and rolls back when each binary accepts only its own configuration", async (test) => {
    const { expect } = test;
    const { host, fleet } = await enrolledHost(test, "exclusive", { version: WITHOUT_LIMITER, config: USES_RESOURCE });

    const { rollout } = await fleet.rollOut({ version: WITHOUT_RESOURCE, config: USES_LIMITER });
    expect(rollout.state).toBe("succeeded");
    expect(await running(host)).toMatchObject(NEW_PAIR);
    expect(await host.explain(({ verdict }) => verdict !== "in_progress")).toMatchObject({ verdict: "in_sync" });

    expect((await fleet.control(rollout, "rollback")).rollout.state).toBe("rolled_back");
    expect(await running(host)).toMatchObject(OLD_PAIR);
    await host.deliverLog();
  });

  it("ends with a matching version and configuration when the host dies in the middle of the swap", async (test) => {
    const { expect } = test;
    const { host, fleet } = await enrolledHost(test, "killed", { version: WITHOUT_LIMITER, config: USES_RESOURCE });

    await killUpdaterAt(host, "before rename <install>/current#1");
    const n = await fleet.startRollout({ version: WITHOUT_RESOURCE, config: USES_LIMITER });
    await updaterIsDead(host);
    // The worst moment: the new configuration is saved, and the old binary is still the active one.
    expect(await host.run(`readlink /opt/otelcol/current; grep -ac memory_limiter ${SAVED_CONFIG}`)).toMatch(
      `versions/${WITHOUT_LIMITER}\n`,
    );
    await host.crash();
    const { rollout, target } = await fleet.outcome(n);
    expect(target?.phase).not.toBe("succeeded");
    expect(await running(host)).toMatchObject(OLD_PAIR);
    await host.deliverLog();

    await killUpdaterAt(host, "after rename <install>/current#1");
    const retried = fleet.control(rollout, "retry");
    await updaterIsDead(host);
    await host.crash();
    expect((await retried).target?.phase).toBe("succeeded");
    await settled(host, WITHOUT_RESOURCE);
    expect(await running(host)).toMatchObject(NEW_PAIR);
    await host.deliverLog();
  });
});
