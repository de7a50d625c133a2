/** The gates on hosts with traffic. */
import { describe, it } from "vitest";
import type { FleetFlowGraphs } from "../../src/domain/api-schemas/flow-graph.ts";
import { mentioning } from "../support/mentioning.ts";
import { connectedHost, enrolledHost, settled } from "./support/enrolled-host.ts";
import { collectorConfig, openFleet, type Rollout } from "./support/fleet.ts";
import { REFUSE_ME } from "./support/network.ts";
import { FIRST, WITH_FILES } from "./support/releases.ts";
import { api, until } from "./support/server.ts";
import { cannotBoot } from "./support/site.ts";
import { hasReported, send, writeLogs } from "./support/traffic.ts";
import type { Schemas } from "../../src/client/client.ts";

/** The data flow settings of the starter's rollout policy. */
const dataFlow = { onNoEvidence: "continue" };

describe.skipIf(cannotBoot).concurrent("a rollout with the data flow gate", () => {
  it("holds a closed port before the restart, and stops a receiver that gets nothing, even if another commit follows [C3][C27]", async (test) => {
    const { host, fleet } = await enrolledHost(test, "port", {
      policy: { dataFlow },
      prepare: (it) => send(it, "a line"),
    });
    await hasReported(host, 120_000);
    const at = (http: object) => ({ otlp: { protocols: { http } } });
    const moved = await fleet.rollOut({
      config: collectorConfig({}, { receivers: at({ endpoint: "127.0.0.1:14318" }) }),
    });
    test.expect([moved.target?.phase, moved.rollout.holds.data_flow?.reason]).toEqual(["pending", mentioning("4318")]);
    const receivers = at({ endpoint: "127.0.0.1:4318", logs_url_path: "/other" });
    await fleet.startRollout({ config: collectorConfig({}, { receivers }) });
    await host.collector(({ phase }) => phase === "health_wait");
    const { rollout, target } = await fleet.rollOut({ config: collectorConfig({ batch: {} }, { receivers }) });
    test.expect([target?.phase, target?.dataFlow?.state]).toEqual(["rolled_back", "regressed"]);
    test.expect(target?.attempts.map(({ failureClass }) => failureClass)).toContain("data_flow");
    test.expect(rollout.reason).toEqual(mentioning("port", "otlp", "reverted"));
    await host.deliverLog();
  });

  it("counts the lines of the collector's files, and holds a change that leaves a small one out", async (test) => {
    const files = (...include: string[]) =>
      collectorConfig(
        {},
        {
          receivers: { file_log: { include } },
          service: { pipelines: { logs: { receivers: ["file_log"], exporters: ["otlp_http"] } } },
        },
      );
    const { host, fleet } = await enrolledHost(test, "files", { prepare: writeLogs });
    // Catch-up would add the counting after this upgrade, and its restart would skip lines.
    await fleet.rollOut({ version: WITH_FILES, config: files("/var/log/app/*.log"), fleet: { countServices: false } });
    const { uid } = await host.collector();
    const counted = await until("the host has counted half a minute of lines", async () => {
      const { history } = await api<Schemas["AgentFlow"]>(`/agents/${uid}/flow`);
      const windows = history
        .filter(({ fileLines = 0 }) => fileLines > 0)
        .toSorted((a, b) => a.at.localeCompare(b.at))
        .slice(1);
      const sum = (count: (it: (typeof windows)[number]) => number) => windows.reduce((all, it) => all + count(it), 0);
      const records = sum((it) => (it.rates.receivers[0]?.accepted ?? 0) * it.windowSeconds);
      return sum((it) => it.windowSeconds) >= 30 && { lines: sum((it) => it.fileLines ?? 0), records };
    });
    // The file that only root may read has ten times as many lines. One second's lines may be on their way.
    test.expect(Math.abs(counted.lines - counted.records)).toBeLessThanOrEqual(60);
    const { rollout } = await fleet.rollOut({ config: files("/var/log/app/main.log"), policy: { dataFlow } });
    test.expect(rollout, JSON.stringify(await api(`/agents/${uid}/flow`))).toMatchObject({
      state: "paused",
      reason: mentioning("/var/log/app/audit.log"),
      hosts: { unconfirmed: 1 },
      delivery: { verdict: "losing" },
    });
  });

  it("holds a second scrape target that is down, and a new file that the collector may not read", async (test) => {
    const job = (name: string, port: number, more = {}) => ({
      job_name: name,
      scrape_interval: "2s",
      static_configs: [{ targets: [`127.0.0.1:${port}`] }],
      ...more,
    });
    // Without their series, no count shows whether the targets are up.
    const quiet = { metric_relabel_configs: [{ action: "drop", source_labels: ["__name__"] }] };
    const configOf = (port: number, ...files: string[]) => {
      const prometheus = { config: { scrape_configs: [job("retired", 9), job("mail", port, quiet)] } };
      const pipelines = {
        logs: { receivers: ["file_log"], exporters: ["otlp_http"] },
        metrics: { receivers: ["prometheus"], exporters: ["otlp_http"] },
      };
      const include = files.map((it) => `/var/log/app/${it}.log`);
      return collectorConfig({}, { receivers: { prometheus, file_log: { include } }, service: { pipelines } });
    };
    const { host, fleet } = await enrolledHost(test, "complaints", {
      version: WITH_FILES,
      config: configOf(8888, "main"),
      policy: { dataFlow: { window: "6s" }, waves: [{ name: "all", upTo: "100%", bake: "20s" }] },
      updaterSettings: { "diagnostics.logs": true },
      prepare: writeLogs,
    });
    await host.run("chown root:adm /var/log/app/root.log; chmod 640 /var/log/app/root.log");
    await hasReported(host, 20_000);
    const heldAt = async (id: string, error: string, config: object): Promise<Rollout> => {
      const { rollout, target } = await fleet.rollOut({ config });
      // The exporter has a finding of its own whenever the test's backend is slow.
      const troubles = target?.dataFlow?.findings?.filter(
        ({ site, result }) => site.kind !== "exporter" && result !== "proved" && result !== "unknown",
      );
      test.expect(troubles).toMatchObject([{ rule: "component_complains", site: { id } }]);
      test
        .expect(rollout)
        .toMatchObject({ state: "paused", reason: mentioning(id), delivery: { verdict: "unproven" } });
      test.expect(rollout.reason).not.toContain(error);
      const { answer } = await api<FleetFlowGraphs>("/fleets/complaints/flow-graph");
      test.expect(answer).toMatchObject({ verdict: "degraded", error: mentioning(error), rollout: rollout.n });
      return rollout;
    };
    const held = await heldAt("prometheus", "mail", configOf(8887, "main"));
    test.expect((await fleet.control(held, "resume")).rollout.state).toBe("succeeded");
    await heldAt("file_log", "root.log", configOf(8887, "main", "root"));
  });

  it("tolerates a canary reboot while waiting for approval, and reverts the canary when the backend refuses its data [C22]", async (test) => {
    const [canary, other] = await Promise.all([
      connectedHost(test, "late-1", { prepare: (it) => send(it, "a line") }),
      connectedHost(test, "late-2", { prepare: (it) => send(it, "a line") }),
    ]);
    const fleet = openFleet("late");
    const selector = { matchExpressions: [{ key: "host.name", operator: "In", values: [canary.name, other.name] }] };
    await fleet.commit({ version: FIRST, fleet: { selector } });
    await Promise.all([canary, other].map((it) => settled(it, FIRST).then(() => hasReported(it, 15_000))));
    const waves = [
      { name: "canary", selector: { matchLabels: { "host.name": canary.name } } },
      { name: "all", upTo: "100%", approval: "required" },
    ];
    const n = await fleet.startRollout({ config: collectorConfig({ batch: {} }), policy: { waves, dataFlow } });
    const passedAfter = (at: string): Promise<Rollout> =>
      until("the approver sees current figures of a canary that passed", async () => {
        const rollout = await api<Rollout>(`/rollouts/late/${n}`);
        const flow = rollout.waves[0]?.dataFlow;
        return (
          rollout.state === "waiting_approval" &&
          flow?.counts.passed === 1 &&
          (flow.updated?.measuredAt ?? "") > at &&
          rollout
        );
      });
    await passedAfter("");

    await canary.reboot();
    const { failures, holds } = await passedAfter(new Date().toISOString());
    test.expect({ failures, holds }).toEqual({ failures: 0, holds: {} });

    await send(canary, REFUSE_ME);
    const { rollout } = await fleet.outcome(n);
    test.expect(rollout).toMatchObject({ state: "paused", counts: { rolled_back: 1, pending: 1 } });
    test.expect(rollout.reason).toEqual(mentioning(canary.name, "401"));
  });
});
