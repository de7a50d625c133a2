/** Two real hosts enroll with one token, and one of them is revoked. */
import { describe, it } from "vitest";
import { PATHS } from "../../src/domain/agents/enrollment-snippet.ts";
import { TESTED_SUPERVISORS } from "../../src/domain/updater/supervisor-support.ts";
import { settled } from "./support/enrolled-host.ts";
import { collectorConfig, openFleet } from "./support/fleet.ts";
import { bootHost, type Host } from "./support/host.ts";
import { PUBLIC_URL } from "./support/network.ts";
import { FIRST } from "./support/releases.ts";
import { api, operator, until } from "./support/server.ts";
import { cannotBoot } from "./support/site.ts";

const ENROLL = `myriarch-updater enroll --server ${PUBLIC_URL} --token-file - --json`;
const INSTALL = `install -D -m 0644 trusted_root.json /etc/myriarch/trusted_root.json
dpkg --install opampsupervisor_*.deb myriarch-updater_*.deb`;
const SEND_LOG = `curl -fsS -H content-type:application/json http://127.0.0.1:4318/v1/logs \\
  -d '{"resourceLogs":[{"scopeLogs":[{"logRecords":[{}]}]}]}'`;

/** The UIDs of a host's agents, once both are connected and linked with this kind of credential. */
async function identityOf(host: Host, kind: "own" | "shared"): Promise<string[]> {
  const fits: Parameters<Host["collector"]>[0] = ({ connected, link, credential }) =>
    connected && link.state === "linked" && (credential?.hostCredentialId === null) === (kind === "shared");
  return [(await host.collector(fits)).uid, (await host.updater(fits)).uid];
}

describe.skipIf(cannotBoot).concurrent("two hosts of one token", () => {
  it("get a credential each, and revoking one leaves the other managed", async (test) => {
    const { expect } = test;
    const labels = { pair: "credentials" };
    const { token } = await api<{ token: string }>("/tokens/enrollment", "POST", { name: "pair", labels });
    const fleet = openFleet("pair");
    await fleet.commit({ version: FIRST, fleet: { selector: { matchLabels: labels } } });
    const start = async (name: string, flags: string): Promise<Host> => {
      const host = await bootHost(test, name);
      await host.run(INSTALL);
      await host.run(`${ENROLL} ${flags}`, token);
      await settled(host, FIRST);
      return host;
    };
    const [lost, kept] = await Promise.all([start("pair-lost", ""), start("pair-kept", "--shared-token")]);
    const identities = [await identityOf(lost, "own"), await identityOf(kept, "shared")];
    expect(await operator(`myrctl hosts versions --fleet pair --supervisor ${TESTED_SUPERVISORS.newest}`)).toMatch(
      /pair-kept .*\npair-lost /,
    );

    // A host that switches to its own credential keeps it even if `enroll` then fails.
    expect(await kept.run(`! ${ENROLL} --timeout 1ms 2>&1`, token)).toContain("keeps its new credential");
    expect(await identityOf(kept, "own")).toEqual(identities[1]);
    await operator("myrctl tokens close pair");
    expect(JSON.parse(await kept.run(ENROLL, token))).toMatchObject({ changed: false });
    for (const host of [lost, kept])
      expect(await host.run(`cat ${PATHS.token} ${PATHS.environment}`)).not.toContain(token);

    await operator("myrctl hosts revoke pair-lost --reason stolen");
    await lost.explain(({ says }) => says.includes("credential was revoked"));
    for (const unit of ["opampsupervisor", "myriarch-updater"])
      await until(`${unit} is refused`, async () => /\b401\b(?![\].Z])/.test(await lost.journal(unit)));
    await lost.updater(({ connected }) => !connected);
    await lost.deliverLog();
    expect(await lost.run(`! ${ENROLL} 2>&1`, token)).toContain("closed to new hosts");

    // The other host still gets changes. This change breaks the exporter, which the server must report.
    const before = (await kept.collector()).remoteConfig.hash;
    const exporters = { otlp_http: { endpoint: "http://127.0.0.1:4318/nowhere" } };
    await fleet.commit({ config: collectorConfig({}, { exporters }) });
    await kept.collector(({ remoteConfig, phase }) => remoteConfig.hash !== before && phase === null);
    expect(await lost.collector()).toMatchObject({ connected: false, remoteConfig: { hash: before } });
    await kept.run(SEND_LOG);
    const stalled = await kept.explain(({ verdict }) => verdict === "unhealthy");
    expect(stalled.says).toMatch(/^pair-kept is not delivering data .*otlp_http failed to send any logs$/);

    await operator("myrctl tokens reopen pair");
    await lost.run(ENROLL, token);
    expect(await identityOf(lost, "own")).toEqual(identities[0]);
  });
});
