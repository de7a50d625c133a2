/** A fleet that counts by service, on booted hosts and without any sample. */
import { describe, it, type TestContext } from "vitest";
import {
  AUDIT_RECORD,
  DEBUG_RECORD,
  LOGS,
  pipelineOf,
  policyOf,
  selecting,
  REDACTION,
  RIGHT_FILTER,
  SPANS,
  WRONG_FILTER,
} from "../support/lost-service.ts";
import { connectedHost, settled } from "./support/enrolled-host.ts";
import { openFleet } from "./support/fleet.ts";
import type { Host } from "./support/host.ts";
import { BACKEND_URL } from "./support/network.ts";
import { WITH_FILES } from "./support/releases.ts";
import { api, until } from "./support/server.ts";
import { cannotBoot } from "./support/site.ts";
import { hasReported } from "./support/traffic.ts";

const OFF = { countServices: false };
/** How long a service sends before a change, to count as a regular one. */
const BASELINE_MS = 30_000;

/** The first host is the canary, and gives the fleet its name. */
async function sendingFleet(test: TestContext, names: [string, ...string[]], signal: "logs" | "traces", more: object) {
  const through = (processors?: object) => ({ config: pipelineOf(signal, 4318, BACKEND_URL, processors) });
  const boot = (name: string) => connectedHost(test, name);
  const [fleet, hosts] = [openFleet(names[0]), await Promise.all([boot(names[0]), ...names.slice(1).map(boot)])];
  await fleet.commit({
    version: WITH_FILES,
    ...through(),
    policy: policyOf(names[0]),
    fleet: { ...selecting(names), ...more },
  });
  for (const host of hosts) {
    await settled(host, WITH_FILES);
    await host.write("/root/request.json", signal === "logs" ? LOGS : SPANS);
    const send = `curl -s -o /dev/null --json @/root/request.json http://127.0.0.1:4318/v1/${signal}`;
    await host.run(`systemd-run --unit sender sh -c 'while sleep 0.5; do ${send}; done'`);
  }
  return { host: hosts[0], hosts, fleet, through };
}

async function nextExport({ exports }: Host): Promise<string> {
  const before = exports.length;
  return await until("the backend gets data", () => exports[before]?.body.toString("latin1"));
}

describe.skipIf(cannotBoot).concurrent("a fleet that counts by service", () => {
  it("stops a filter for debug logs that drops the audit service, and takes the correct one", async (test) => {
    const { expect } = test;
    const { host, hosts, fleet, through } = await sendingFleet(test, ["filtered", "filtered-later"], "logs", {});
    await hasReported(host, BASELINE_MS);
    const { rollout } = await fleet.rollOut(through(WRONG_FILTER));
    expect(rollout, JSON.stringify(rollout.services)).toMatchObject({ state: "paused", services: { lost: ["audit"] } });
    expect(rollout.counts).toMatchObject({ rolled_back: 1, pending: 1 });
    for (const named of [{}, { acceptLoss: ["app"] }])
      await expect(
        api(`/rollouts/filtered/${rollout.n}/resume`, "POST", { reason: "intended", ...named }),
      ).rejects.toThrow("service_loss_not_accepted");
    expect(await nextExport(host)).toContain(AUDIT_RECORD);

    const fixed = (await fleet.rollOut(through(RIGHT_FILTER))).rollout;
    expect(fixed, fixed.reason).toMatchObject({ state: "paused", services: { lost: [] } });
    const resumed = (await fleet.control(fixed, "resume")).rollout;
    expect(resumed.state, resumed.reason).toBe("succeeded");
    for (const last of await Promise.all(hosts.map(nextExport)))
      expect([last.includes(AUDIT_RECORD), last.includes(DEBUG_RECORD)]).toEqual([true, false]);
  });

  it("passes the gate when turned on or off, and stops a redaction that removes service names", async (test) => {
    const { expect } = test;
    const { host, fleet, through } = await sendingFleet(test, ["redacted"], "traces", OFF);
    await hasReported(host, 10_000);
    const on = (await fleet.rollOut({ fleet: {} })).rollout;
    expect(on.state, on.reason).toBe("succeeded");
    await host.collector(({ health, remoteConfig }) => health.ok && remoteConfig.drift?.length === 0);

    await hasReported(host, BASELINE_MS);
    const { rollout } = await fleet.rollOut(through(REDACTION));
    expect(rollout, rollout.reason).toMatchObject({ counts: { rolled_back: 1 }, services: { lost: ["checkout"] } });

    const off = (await fleet.rollOut({ ...through(), fleet: OFF })).rollout;
    expect(off.state, off.reason).toBe("succeeded");
    expect(await nextExport(host)).toContain("checkout");
    expect(await host.run("cat /var/lib/opampsupervisor/effective.yaml")).not.toContain("myriarch-counts");
  });
});
