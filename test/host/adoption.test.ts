/** Running collectors with traffic get their first configuration from a fleet that has proven it. */
import { describe, it, type TestContext } from "vitest";
import { stringify } from "yaml";
import type { z } from "zod";
import type { targetDetail } from "../../src/domain/rest/rollout.ts";
import { connectedHost, settled } from "./support/enrolled-host.ts";
import { collectorConfig, openFleet } from "./support/fleet.ts";
import { bootHost, DOWNLOADS, type Host, type HostOptions } from "./support/host.ts";
import { BACKEND_URL, PUBLIC_URL } from "./support/network.ts";
import { FIRST } from "./support/releases.ts";
import { api, until } from "./support/server.ts";
import { cannotBoot } from "./support/site.ts";
import { send } from "./support/traffic.ts";

const ENROLL = `myriarch-updater enroll --server ${PUBLIC_URL} --token-file token --trusted-root trusted_root.json`;

const withToken = (token: string): object =>
  collectorConfig(
    {},
    { exporters: { otlp_http: { endpoint: BACKEND_URL, headers: { authorization: `Bearer ${token}` } } } },
  );

function delivers(host: Host, token: string): Promise<boolean> {
  const before = host.exports.length;
  return until(`${host.name} delivers with the token "${token}"`, () =>
    host.exports.slice(before).some(({ authorization }) => authorization === `Bearer ${token}`),
  );
}

/** A host on which upstream's collector package delivers with the token `own`. */
async function gateway(test: TestContext, name: string, options?: HostOptions): Promise<Host> {
  const host = await bootHost(test, name, options);
  await host.write("/root/token", (await api<{ token: string }>("/tokens/enrollment", "POST", { name })).token);
  await host.run(`dpkg --install ./*.deb ${DOWNLOADS}/otelcol-contrib_${FIRST}_*.deb`);
  await host.write("/etc/otelcol-contrib/config.yaml", stringify(withToken("own")));
  await host.run("systemctl restart otelcol-contrib");
  await send(host, "a line");
  await delivers(host, "own");
  return host;
}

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
  });

  it("leaves a host on its own configuration until it has the variable that the fleet's needs", async (test) => {
    const { expect } = test;
    const host = await gateway(test, "gateway-token");
    await openFleet(host.name).commit({ config: withToken("${env:OTLP_TOKEN}") });

    expect(await host.run(`${ENROLL} --adopt`)).toContain("myrctl explain agent");

    const { says } = await host.explain(({ verdict }) => verdict === "failed");
    expect(says).toContain("${env:OTLP_TOKEN}");
    expect(await catchUpOf(host.name, host)).toMatchObject({
      attempts: [{ failureClass: "unresolved_reference" }],
      offers: [{ sentAt: null }],
    });
    await delivers(host, "own");

    await host.run(`OTLP_TOKEN=fleet ${ENROLL} --env OTLP_TOKEN`);
    await settled(host, FIRST);
    await delivers(host, "fleet");
    expect(new Set(host.exports.map(({ authorization }) => authorization))).toEqual(
      new Set(["Bearer own", "Bearer fleet"]),
    );
  });
});
