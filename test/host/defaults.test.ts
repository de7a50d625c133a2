/**
 * Fleets that have only their required keys, so the built-in policy and the default counting protect them.
 * With MYRIARCH_REAL_TIME=1, the tests wait for a scheduled revert instead of moving its time.
 */
import { describe, it, type TestContext } from "vitest";
import { isFinalState } from "../../src/domain/rollout/phases.ts";
import { openPool } from "../../src/store/database.ts";
import { AUDIT_RECORD, LOGS, pipelineOf, selecting, WRONG_FILTER } from "../support/lost-service.ts";
import { mentioning } from "../support/mentioning.ts";
import { connectedHost, settled } from "./support/enrolled-host.ts";
import { openFleet, type Fleet, type Rollout } from "./support/fleet.ts";
import { bootHost, type Host } from "./support/host.ts";
import { BACKEND_URL } from "./support/network.ts";
import { delivers, ENROLL, giveToken, installOwnUnit, OWN_TOKEN, OWN_UNIT, withToken } from "./support/own-unit.ts";
import { FIRST, WITH_FILES } from "./support/releases.ts";
import { api, operator, until } from "./support/server.ts";
import { cannotBoot, site } from "./support/site.ts";
import { hasReported } from "./support/traffic.ts";

const IS_REAL_TIME = process.env["MYRIARCH_REAL_TIME"] === "1";
const MINUTE_MS = 60_000;

/** A Fleet without a version installs no collector, so an earlier commit does that. */
async function plainFleet(
  test: TestContext,
  names: [string, ...string[]],
  config: object,
  prepare: (host: Host) => Promise<unknown>,
): Promise<{ fleet: Fleet; hosts: Host[] }> {
  const hosts = await Promise.all(names.map((name) => connectedHost(test, name, { prepare })));
  const fleet = openFleet(names[0]);
  await fleet.commit({ version: WITH_FILES, config, fleet: selecting(names) });
  for (const host of hosts) await settled(host, WITH_FILES);
  await until(`the first rollout of ${fleet.name} has ended`, async () => {
    const { items } = await api<{ items: Pick<Rollout, "n" | "state">[] }>(`/rollouts?fleet=${fleet.name}`);
    return items.every(({ n, state }) => n === 0 || isFinalState(state));
  });
  await fleet.commit({ fleet: { ...selecting(names), version: undefined, rolloutPolicy: undefined } });
  await until(`all hosts of ${fleet.name} count by service`, async () => {
    const { services } = await api<{ services?: { hosts: number } }>(`/fleets/${fleet.name}/flow`);
    return services?.hosts === hosts.length;
  });
  await Promise.all(hosts.map((it) => hasReported(it, MINUTE_MS)));
  return { fleet, hosts };
}

const rolloutWhen = (fleet: Fleet, n: number, what: string, fits: (it: Rollout) => boolean): Promise<Rollout> => {
  let last: Rollout | undefined;
  const probe = async (): Promise<Rollout | false> => {
    last = await api<Rollout>(`/rollouts/${fleet.name}/${n}`);
    return fits(last) && last;
  };
  return until(what, probe, () =>
    JSON.stringify([last?.state, last?.reason, last?.services, last?.waves[0]?.dataFlow]),
  );
};

/** No control is sent. */
async function leaveUnanswered(fleet: Fleet, n: number, returnsMs: number): Promise<void> {
  if (IS_REAL_TIME) {
    for (const beforeMs of [5 * MINUTE_MS, 0])
      await until("the revert is nearer", () => Date.now() >= returnsMs - beforeMs);
    return;
  }
  const pool = openPool(site().installation.databaseUrl, () => undefined, 1);
  // A new due time makes a check that is running discard its result.
  try {
    await pool.query(
      `update flow_checks set status = status || jsonb_build_object('returnsMs', $3::float8), due_at = to_timestamp($3::float8 / 1000)
        where fleet = $1 and n = $2 and state = 'unconfirmed'`,
      [fleet.name, n, Date.now()],
    );
  } finally {
    await pool.end();
  }
}

const countAt = ({ exports }: Host, text: string): number =>
  exports.reduce((sum, { body }) => sum + body.toString("latin1").split(text).length - 1, 0);

async function deliversAgain(host: Host, text: string): Promise<void> {
  const before = countAt(host, text);
  await until(`the backend gets ${text} from ${host.name}`, () => countAt(host, text) > before);
}

/** Shown with MYRIARCH_TEST_LOGS. */
function report(name: string, figures: object): void {
  process.stderr.write(`${name}: ${JSON.stringify(figures)}\n`);
}

/** Each request has one audit record. /root/accepted gets a line for each that the collector accepts. */
async function sendLogs(host: Host): Promise<void> {
  await host.write("/root/request.json", LOGS);
  const send = "curl -fs -o /dev/null --json @/root/request.json http://127.0.0.1:4318/v1/logs";
  await host.run(`systemd-run --unit sender sh -c 'while sleep 1; do ${send} && echo >>/root/accepted; done'`);
}

/** The small job has less than a tenth of the series, so no total shows its loss. */
const JOBS = [
  { name: "node", port: 9100, series: 500 },
  { name: "payments", port: 9200, series: 40 },
] as const;

async function serveMetrics(host: Host): Promise<void> {
  for (const { name, port, series } of JOBS) {
    const body = Array.from({ length: series }, (_, at) => `${name}_level{at="${at}"} 1\n`).join("");
    const head = `HTTP/1.0 200 OK\r\nContent-Type: text/plain; version=0.0.4\r\nContent-Length: ${body.length}\r\n\r\n`;
    await host.write(`/root/${name}.http`, head + body);
    await host.write(`/root/${name}.sh`, `sed -n '/^.$/q'; cat /root/${name}.http`);
    await host.run(
      `systemd-run --unit ${name} systemd-socket-activate --listen 127.0.0.1:${port} --accept --inetd sh /root/${name}.sh`,
    );
  }
}

function scraping(paymentsPort: number): object {
  const jobs = JOBS.map(({ name, port }) => ({
    job_name: name,
    scrape_interval: "15s",
    static_configs: [{ targets: [`127.0.0.1:${name === "payments" ? paymentsPort : port}`] }],
  }));
  return {
    receivers: { prometheus: { config: { scrape_configs: jobs } } },
    exporters: { otlp_http: { endpoint: BACKEND_URL } },
    service: { pipelines: { metrics: { receivers: ["prometheus"], exporters: ["otlp_http"] } } },
  };
}

describe.skipIf(cannotBoot).concurrent("a Fleet with only its required keys", { timeout: 40 * MINUTE_MS }, () => {
  it("stops a filter that drops the audit service at the canary, and reverts it", async (test) => {
    const { expect } = test;
    const through = (processors?: object) => pipelineOf("logs", 4318, BACKEND_URL, processors);
    const { fleet, hosts } = await plainFleet(test, ["plain-logs", "plain-logs-2"], through(), sendLogs);
    const committedMs = Date.now();
    const n = await fleet.startRollout({ config: through(WRONG_FILTER) });
    await rolloutWhen(fleet, n, "audit is named", (it) => it.services?.lost.includes("audit") === true);
    const stoppedMs = Date.now();
    const { rollout } = await fleet.outcome(n);
    expect(rollout).toMatchObject({
      state: "paused",
      reason: mentioning("audit"),
      counts: { rolled_back: 1, pending: 1 },
      services: { lost: ["audit"] },
    });
    const returnedMs = Date.now();
    for (const host of hosts) await deliversAgain(host, AUDIT_RECORD);

    const lost: number[] = [];
    for (const host of hosts) {
      const accepted = Number(await host.run("systemctl stop sender; wc -l </root/accepted"));
      await host.deliverLog();
      lost.push(accepted - countAt(host, AUDIT_RECORD));
    }
    // The last request of a host may be cut off, or still be on its way.
    expect(lost.filter((it) => it > 2)).toHaveLength(1);
    report("audit", { toStopMs: stoppedMs - committedMs, toReturnMs: returnedMs - stoppedMs, lost });
  });

  it("holds a canary whose scrape of a job fails, says so, and reverts it while nobody answers", async (test) => {
    const { expect } = test;
    const { fleet, hosts } = await plainFleet(test, ["plain-scrapes"], scraping(9200), serveMetrics);
    const committedMs = Date.now();
    const n = await fleet.startRollout({ config: scraping(9201) });
    const first = await rolloutWhen(fleet, n, "the rollout is held", (it) => it.holds.data_flow !== undefined);
    const heldMs = Date.parse(first.holds.data_flow?.at ?? "");
    expect(first.services?.message).not.toContain("Every service");
    const held = await rolloutWhen(
      fleet,
      n,
      "the job is named, and a revert is scheduled",
      (it) => it.services?.lost.includes("payments") === true && it.waves[0]?.dataFlow?.returnsAt !== undefined,
    );
    const returnsMs = Date.parse(held.waves[0]?.dataFlow?.returnsAt ?? "");
    expect(returnsMs - heldMs).toBeLessThan(15 * MINUTE_MS);
    expect(held.waves[0]?.dataFlow?.error).toContain("payments");
    expect(held.services).toMatchObject({
      message: mentioning("payments"),
      items: [
        { name: "payments", state: "fell" },
        { name: "node", state: "delivered" },
      ],
    });
    const screen = await operator(`npx myrctl describe rollout ${fleet.name}/${n}`);
    expect([screen.includes("payments"), screen.includes("Every service")]).toEqual([true, false]);

    await leaveUnanswered(fleet, n, returnsMs);
    const returned = await rolloutWhen(fleet, n, "the canary is reverted", (it) => it.counts.rolled_back === 1);
    const returnedMs = Date.now();
    expect(returned).toMatchObject({ state: "paused", services: { lost: ["payments"] } });
    for (const host of hosts) await deliversAgain(host, "payments_level");
    const missed = hosts.map((it) => countAt(it, "node_level") - countAt(it, "payments_level"));
    report("payments", { toHoldMs: heldMs - committedMs, toReturnMs: returnedMs - heldMs, missed });
  });

  it("leaves an adopted collector its busy receiver, which the fleet lacks, until a user confirms", async (test) => {
    const host = await bootHost(test, "defaults-adopted");
    const fleet = openFleet(host.name);
    const receivers = { "otlp/grpc": { protocols: { grpc: { endpoint: "127.0.0.1:4317" } } } };
    const service = { pipelines: { logs: { receivers: ["otlp/grpc"], exporters: ["otlp_http"] } } };
    await Promise.all([
      giveToken(host),
      installOwnUnit(host),
      fleet.commit({ config: { ...withToken("fleet"), receivers, service }, fleet: { rolloutPolicy: undefined } }),
    ]);
    await host.run(`${ENROLL} --adopt-unit ${OWN_UNIT}`);

    await host.explain(({ todo }) => todo?.includes(`resume ${fleet.name}/0`) === true);
    const held = await rolloutWhen(fleet, 0, "the catch-up is held", (it) => it.holds.data_flow !== undefined);
    test.expect(held.holds.data_flow?.reason).toContain("receiver otlp");
    await delivers(host, OWN_TOKEN);

    await operator(`npx myrctl resume ${fleet.name}/0 --reason "the senders are moving to gRPC"`);
    await settled(host, FIRST);
    test.expect(await host.run("cat /var/lib/opampsupervisor/effective.yaml")).toContain("otlp/grpc");
  });
});
