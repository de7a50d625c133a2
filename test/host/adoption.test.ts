/**
 * Adopted collectors with live traffic get their fleet's last known good configuration, and can return to their own
 * service.
 */
import { describe, it, type TestContext } from "vitest";
import { stringify } from "yaml";
import type { z } from "zod";
import type { targetDetail } from "../../src/domain/api-schemas/rollout.ts";
import { connectedHost, editSettings, settled } from "./support/enrolled-host.ts";
import { openFleet } from "./support/fleet.ts";
import { bootHost, DOWNLOADS, type Host, type HostOptions } from "./support/host.ts";
import {
  delivers,
  ENROLL,
  giveToken,
  installOwnUnit,
  isRevoked,
  OWN_TOKEN,
  OWN_UNIT,
  ownUnitState,
  statesOf,
  withToken,
} from "./support/own-unit.ts";
import { FIRST, SECOND } from "./support/releases.ts";
import { agentOf, api } from "./support/server.ts";
import { cannotBoot } from "./support/site.ts";
import { send } from "./support/traffic.ts";

/** A host on which upstream's collector package delivers with the token `own`. */
async function gateway(test: TestContext, name: string, options?: HostOptions): Promise<Host> {
  const host = await bootHost(test, name, options);
  await giveToken(host);
  await host.run(`dpkg --install ./*.deb ${DOWNLOADS}/otelcol-contrib_${FIRST}_*.deb`);
  await host.write("/etc/otelcol-contrib/config.yaml", stringify(withToken("own")));
  await host.run("systemctl restart otelcol-contrib");
  await send(host, "a line");
  await delivers(host, "own");
  return host;
}

const SANDBOX = `[Service]
ProtectSystem=strict
ReadWritePaths=/srv/%i
NoExecPaths=/
ExecPaths=/usr/local/bin/collector /usr/bin/true /usr/lib
ProtectHome=yes
NoNewPrivileges=yes
CapabilityBoundingSet=
MemoryDenyWriteExecute=yes
SystemCallFilter=@system-service
RestrictAddressFamilies=AF_INET AF_INET6
UMask=0077
MemoryMax=600M
CPUQuota=150%
`;
const KEPT =
  "ProtectSystem,ProtectHome,CapabilityBoundingSet,MemoryDenyWriteExecute,RestrictAddressFamilies,UMask,MemoryMax,CPUQuotaPerSecUSec,Slice";

const catchUpOf = (fleet: string, { name }: Host) =>
  api<z.output<typeof targetDetail>>(`/rollouts/${fleet}/0/targets/${name}`);

describe.skipIf(cannotBoot).concurrent("adoption", () => {
  it("gives running collectors their first configuration one at a time, under both supervisors", async (test) => {
    const [fresh, ...gateways] = await Promise.all([
      connectedHost(test, "gateway-fresh"),
      gateway(test, "gateway-old", { supervisor: "old" }),
      gateway(test, "gateway-current"),
    ]);
    const values = [fresh, ...gateways].map(({ name }) => name);
    const selector = { matchExpressions: [{ key: "host.name", operator: "In", values }] };
    const fleet = openFleet("gateways");
    // Until one host has run the configuration, hosts go one at a time anyway.
    await fleet.commit({
      version: FIRST,
      config: withToken("fleet"),
      fleet: { selector },
      policy: { maxConcurrent: 1 },
    });
    await settled(fresh, FIRST);

    await Promise.all(gateways.map((host) => host.run(`${ENROLL} --adopt`)));

    for (const host of gateways) await settled(host, FIRST).then(() => delivers(host, "fleet"));
    const [first, second] = (await Promise.all(gateways.map((host) => catchUpOf(fleet.name, host))))
      .flatMap(({ attempts }) => attempts)
      .map(({ offeredAt, finishedAt }) => ({ from: Date.parse(offeredAt ?? ""), to: Date.parse(finishedAt ?? "") }))
      .toSorted((a, b) => a.from - b.from);
    test.expect(second?.from).toBeGreaterThanOrEqual(first?.to ?? Infinity);

    // Whichever package is purged first, the printed commands bring the old service back.
    const orders = ["myriarch-updater opampsupervisor", "opampsupervisor myriarch-updater"];
    for (const [index, host] of gateways.entries()) {
      const output = await host.run(`for name in ${orders[index]}; do dpkg --purge $name 2>&1; done`);
      await host.run([...new Set(output.match(/^ {2}(?:mv|systemctl) .*/gm))].join("\n"));
      test.expect(await statesOf(host, "otelcol-contrib")).toEqual(["active enabled"]);
      await delivers(host, "own");
    }
  });

  it("keeps the old unit's sandbox and limits, and updates the collector inside them", async (test) => {
    const { expect } = test;
    const host = await bootHost(test, "gateway-sandbox");
    const fleet = openFleet(host.name);
    await host.write("/etc/systemd/system/otel@.service.d/sandbox.conf", SANDBOX);
    await host.run("mkdir -m 0777 /srv/edge /srv/other");
    await Promise.all([giveToken(host), installOwnUnit(host), fleet.commit({ config: withToken("fleet") })]);
    const shown = (unit: string): Promise<string> => host.run(`systemctl show -p ${KEPT} ${unit}`);
    const before = await shown(OWN_UNIT);

    await host.run(`${ENROLL} --adopt-unit ${OWN_UNIT}`);
    await settled(host, FIRST);
    await editSettings(host, "/etc/myriarch/updater.yaml", {
      "update.healthInterval": "1s",
      "update.healthSuccesses": 3,
    });
    await host.run("systemctl restart myriarch-updater");
    await fleet.commit({ version: SECOND });
    await settled(host, SECOND);
    await send(host, "a line");
    await delivers(host, "fleet");

    expect(await shown("opampsupervisor")).toBe(before);
    const collector = await host.run("pgrep -u otel -f ^/opt/otelcol");
    expect(await host.run(`cat /proc/${collector}/status /proc/${collector}/limits`)).toMatch(
      /NoNewPrivs:\s1.*Seccomp:\s2.*Max open files +1000 /s,
    );
    const writable = await host.run(`for folder in /srv/{edge,other} /var/lib/otel-edge /opt/otelcol; do
  if test -w /proc/${collector}/root$folder; then echo $folder; fi
done`);
    expect(writable.split("\n")).toEqual(["/srv/edge", "/var/lib/otel-edge"]);
  });

  it("takes over a unit of any name, keeps its configuration until it has the fleet's variable, and hands it back", async (test) => {
    const { expect } = test;
    const host = await bootHost(test, "gateway-token");
    const fleet = openFleet(host.name);
    await Promise.all([
      giveToken(host),
      installOwnUnit(host),
      fleet.commit({ config: withToken("${env:OTLP_TOKEN}") }),
    ]);
    const before = await ownUnitState(host);

    const refused = await host.exec(ENROLL);
    const advised = /myriarch-updater enroll .*/.exec(refused.stderr)?.[0] ?? refused.stderr;
    expect([refused.code, advised]).toEqual([1, `${ENROLL} --adopt-unit ${OWN_UNIT}`]);
    const output = await host.run(advised);
    for (const text of ["myrctl explain agent", "ExecStartPre"]) expect(output).toContain(text);
    expect(await host.run("cat /var/lib/opampsupervisor/effective.yaml")).not.toMatch(/watch-secret|ca_file/);
    expect(await host.run("cat /proc/$(pgrep -u otel -f ^/opt/otelcol)/environ")).toContain(
      "STATE_DIRECTORY=/var/lib/otel-edge",
    );
    await host.run(`systemctl restart ${OWN_UNIT}`);
    expect(await statesOf(host, OWN_UNIT)).toEqual(["inactive enabled"]);

    const { says } = await host.explain(({ verdict }) => verdict === "failed");
    expect(says).toContain("${env:OTLP_TOKEN}");
    expect(await catchUpOf(host.name, host)).toMatchObject({
      attempts: [{ failureClass: "unresolved_reference" }],
      offers: [{ sentAt: null }],
    });
    await delivers(host, OWN_TOKEN);

    await host.run(`OTLP_TOKEN=fleet ${ENROLL} --env OTLP_TOKEN`);
    await settled(host, FIRST);
    await delivers(host, "fleet");
    expect(new Set(host.exports.map(({ authorization }) => authorization))).toEqual(
      new Set([`Bearer ${OWN_TOKEN}`, "Bearer fleet"]),
    );
    expect(JSON.parse(await host.run(`${advised} --json`))).toMatchObject({ changed: false });

    await editSettings(host, "/etc/myriarch/updater.yaml", {
      "update.healthInterval": "1s",
      "update.healthSuccesses": 3,
    });
    await host.run("systemctl restart myriarch-updater");
    await fleet.commit({ version: SECOND });
    await settled(host, SECOND);

    expect(await host.run("myriarch-updater unenroll")).not.toContain("hosts delete");
    for (const kind of ["collector", "updater"] as const) expect(await agentOf(host.name, kind)).toBeUndefined();
    await delivers(host, OWN_TOKEN);
    expect(await ownUnitState(host)).toBe(before);
    expect(await statesOf(host, "myriarch-updater", "opampsupervisor")).toEqual(Array(2).fill("inactive disabled"));
    expect(await host.run("cat /etc/opampsupervisor/myriarch.env")).toBe("OTLP_TOKEN=fleet");
    expect(await isRevoked(host)).toEqual([true]);
    const running = `systemctl show -p MainPID ${OWN_UNIT}`;
    expect(await host.run(running)).toBe(await host.run(`myriarch-updater unenroll >&2; ${running}`));

    // The service now has a newer value than the one that stayed in myriarch.env.
    await host.run(`echo OTLP_TOKEN=newest > /etc/otel/token.env; systemctl restart ${OWN_UNIT}`);
    const exported = host.exports.length;
    const again = await host.run(advised);
    expect(again).toContain("OTLP_TOKEN");
    expect(again).not.toMatch(/newest|=fleet/);
    await delivers(host, "newest");
    expect(host.exports.slice(exported).map(({ authorization }) => authorization)).not.toContain("Bearer fleet");
    const replaced = "/etc/opampsupervisor/myriarch.env.replaced";
    expect(await host.run(`stat -c %a ${replaced}; cat ${replaced}`)).toBe("600\nOTLP_TOKEN=fleet");
  });
});
