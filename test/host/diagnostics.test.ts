/** Inspects a host's variables, files and logs through the server, without shell access to the host. */
import { describe, it } from "vitest";
import type { FailureLogs, HostLogs } from "../../src/domain/api-schemas/diagnostics.ts";
import { connectedHost, editSettings, settled } from "./support/enrolled-host.ts";
import { collectorConfig, filesOf, openFleet, type Rollout } from "./support/fleet.ts";
import { BACKEND_URL, REFUSE_ME } from "./support/network.ts";
import { FIRST, SECOND } from "./support/releases.ts";
import { api, operator, until } from "./support/server.ts";
import { cannotBoot } from "./support/site.ts";
import { hasReported, send } from "./support/traffic.ts";

const VARIABLES = "/etc/opampsupervisor/myriarch.env";
const withHeaders = (headers: object): object =>
  collectorConfig({}, { exporters: { otlp_http: { endpoint: BACKEND_URL, headers } } });

describe.skipIf(cannotBoot).concurrent("a host's diagnostics", () => {
  it("do not send a configuration until the host has its variables and files, and reload the variables", async (test) => {
    const { expect } = test;
    const host = await connectedHost(test, "variables");
    const fleet = openFleet(host.name);
    const authorization = "Bearer ${env:OTLP_TOKEN}";
    await fleet.commit({ version: FIRST, config: withHeaders({ authorization, zone: "${env:ZONE:-none}" }) });
    const { says } = await host.explain(({ verdict }) => verdict === "failed");
    expect(says).toContain("cannot resolve ${env:OTLP_TOKEN}, so");

    await host.run(`echo OTLP_TOKEN=first-value >>${VARIABLES}`);
    expect(await operator("myrctl reload variables")).toContain("variables: reloaded and healthy");
    const good = (await settled(host, FIRST)).remoteConfig.hash;
    expect((await host.deliverLog()).authorization).toBe("Bearer first-value");

    const change = {
      version: FIRST,
      config: withHeaders({ authorization, tenant: "${env:TENANT}", key: "${file:/etc/backend.key}" }),
      policy: { waves: [{ name: "all", upTo: "100%", approval: "required" }] },
    };
    const listed = {
      unresolvedReferences: [{ reference: "${env:TENANT}", count: 1, hosts: [{ hostName: host.name }] }],
    };
    const files = Object.entries(filesOf(host.name, change)).map(([path, content]) => ({ path, content }));
    expect(await api("/gitops/preview", "POST", { files })).toMatchObject({
      fleets: [{ ...listed, gate: { verdict: "fail" }, stoppedBy: host.name }],
    });
    const n = await fleet.startRollout(change);
    await until(
      "the approval is due",
      async () => (await api<Rollout>(`/rollouts/variables/${n}`)).state === "waiting_approval",
    );
    expect(await operator(`myrctl rollouts show variables/${n}`)).toContain(
      "${env:TENANT} would fail 1 host: variables",
    );

    // The supervisor has not loaded the variable, and only root can read the file.
    await host.run(`echo TENANT=blue >>${VARIABLES}; (umask 077; printf file-value >/etc/backend.key)`);
    await api(`/rollouts/variables/${n}/approve`, "POST", { wave: "all", reason: "host test" });
    const { rollout, target } = await fleet.outcome(n);
    expect(target?.attempts).toMatchObject([{ phase: "failed", failureClass: "unresolved_reference" }]);
    expect(target?.attempts[0]?.error).toContain("${env:TENANT} (set, but not reloaded), ${file:/etc/backend.key}");
    expect((await host.collector()).remoteConfig).toMatchObject({ hash: good, sentHash: good });
    expect(await operator("myrctl variables variables")).toMatch(
      /TOKEN\} +resolved.*\n.*TENANT\} +needs_reload.*\n.*key\} +unreadable/,
    );

    const reload = `/agents/${(await host.collector()).uid}/reload`;
    await host.run(`cp ${VARIABLES} /root/kept.env; echo OTLP_TOKEN=alone >${VARIABLES}`);
    await expect(api(reload, "POST", {})).rejects.toThrow(/env:MYRIARCH_\w+\}, which would be unset or empty/);
    await host.run(`sed /^OTLP_TOKEN/d /root/kept.env >${VARIABLES}`);
    await expect(api(reload, "POST", {})).rejects.toThrow("${env:OTLP_TOKEN}, which would be unset or empty");
    await host.run(`echo OTLP_TOKEN= >>${VARIABLES}`);
    await expect(api(reload, "POST", {})).rejects.toThrow("${env:OTLP_TOKEN}, which would be unset or empty");
    await host.run(`echo OTLP_TOKEN=second-value >>${VARIABLES}; chmod a+r /etc/backend.key`);
    expect(await api(reload, "POST", {})).toMatchObject({ problem: null });
    expect((await fleet.control(rollout, "retry")).rollout.state).toBe("succeeded");
    expect((await host.deliverLog()).authorization).toBe("Bearer second-value");

    // A new version restarts the supervisor, so its configuration needs no reload.
    const paired = await fleet.rollOut({
      version: SECOND,
      config: withHeaders({ authorization: "${env:NEXT}" }),
      policy: {},
    });
    expect(paired.target?.attempts).toMatchObject([{ phase: "failed", failureClass: "unresolved_reference" }]);
    expect((await host.collector()).version).toBe(FIRST);
    await host.run(`echo NEXT=third-value >>${VARIABLES}`);
    expect((await fleet.control(paired.rollout, "retry")).rollout.state).toBe("succeeded");
    expect((await host.deliverLog()).authorization).toBe("third-value");
  });

  it("show redacted logs, keep the 401 of a failed attempt, and stop when the host forbids it", async (test) => {
    const { expect } = test;
    const host = await connectedHost(test, "logs", {
      prepare: (it) => it.run(`echo INGEST=plainwords >>${VARIABLES}`),
    });
    const fleet = openFleet(host.name);
    await fleet.commit({ version: FIRST });
    const { uid } = await settled(host, FIRST);
    await send(host, "a line");
    await hasReported(host, 15_000);

    // The collector's error contains the URL, and with it the variable's value.
    const exporters = { otlp_http: { endpoint: `${BACKEND_URL}/\${env:INGEST}` } };
    const policy = { healthWait: "2m", dataFlow: { onNoEvidence: "continue" } };
    const n = await fleet.startRollout({ config: collectorConfig({}, { exporters }), policy });
    await host.collector(({ phase }) => phase === "health_wait");
    await send(host, REFUSE_ME);
    expect((await fleet.outcome(n)).target?.attempts).toMatchObject([{ failureClass: "data_flow" }]);
    await host.run("systemctl stop sender");
    await until("the lines are kept", async () => (await api<FailureLogs>(`/agents/${uid}/failure-logs`)).items[0]);

    const refused = /collector +error .*\$\{env:INGEST\}\/v1\/logs.* 401/;
    const shown = await operator("myrctl logs logs --tail 500");
    expect(shown).toMatch(refused);
    expect(await host.journal("opampsupervisor")).toContain("plainwords");
    expect(shown).not.toContain("plainwords");
    for (const source of ["supervisor", "updater"])
      expect(await api<HostLogs>(`/agents/${uid}/logs?lines=1&source=${source}`)).toMatchObject({
        lines: [{ source }],
        warnings: [],
      });

    await editSettings(host, "/etc/myriarch/updater.yaml", { "diagnostics.logs": false });
    await host.run("systemctl restart myriarch-updater");
    await until("the read is refused", () =>
      api(`/agents/${uid}/logs`).then(
        () => false,
        (error: Error) => error.message.includes("diagnostics.logs"),
      ),
    );
    expect(await operator("myrctl logs logs --failed")).toMatch(refused);
  });
});
