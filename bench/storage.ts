/** How much the database grows for each simulated host, and for each host in a rollout of a new version. */
import { mkdtemp, rm } from "node:fs/promises";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { editYaml } from "../src/demo/stage/repository.ts";
import { openStage, startHosts, type Stage } from "../src/demo/stage/stage.ts";
import { createTourApi } from "../src/demo/tour/api.ts";
import { createFacts } from "../src/demo/tour/facts.ts";
import { openPool, type Pool } from "../src/store/database.ts";
import { atMost } from "./report.ts";
import { withoutDiscovery } from "./rollout/scenario.ts";
import { compactSize, type Sizes } from "./table-sizes.ts";

const HOSTS = 500;
const PATIENTLY = { withinMs: 10 * 60_000, againMs: 1_000 };
/** Tables that the server empties automatically, and that are therefore not measured. */
const TRANSIENT = ["events", "notifications", "notification_deliveries", "notification_fleets", "plan_marks"];

const dataDir = await mkdtemp(join(tmpdir(), "myriarch-bench-"));
const stage = await openStage({
  dataDir,
  log: (line) => console.error(line),
  simulated: HOSTS,
  configureServer: withoutDiscovery,
});
const pool = openPool(stage.services.databaseUrl, () => undefined, 1);
try {
  await measure(stage, pool);
} finally {
  await pool.end();
  await stage.stop();
  await rm(dataDir, { recursive: true, force: true });
}
await import("./storage-year.ts");

async function measure(at: Stage, db: Pool): Promise<void> {
  const api = createTourApi(at.server.url, at.credentials.adminToken);
  const { until } = createFacts(
    () => undefined,
    () => performance.now(),
  );
  const commit = (version: string): Promise<string> =>
    at.repository.commit(version, async (work) => {
      await editYaml(join(work, "policies", "demo.yaml"), ["spec"], {
        waves: [],
        maxConcurrent: "100%",
        healthWait: "1s",
      });
      await editYaml(join(work, "fleets", "demo.yaml"), ["spec", "version", "target"], version);
    });
  const empty = await compactSize(db, TRANSIENT);
  await startHosts(at, { realHosts: [], simArgs: ["--step-ms=100", "--downloads=64", "--initial-version=0.160.0"] });
  await commit("0.160.0");
  await until("configured", async () => (await api.rollout("demo", 0)).counts.succeeded === HOSTS, PATIENTLY);
  const rollOut = async (version: string, n: number): Promise<Sizes> => {
    await commit(version);
    await until("succeeded", async () => (await api.rollout("demo", n)).state === "succeeded", PATIENTLY);
    return compactSize(db, TRANSIENT);
  };
  // An updater's row stores its last update, so it grows with the first rollout only.
  const first = await rollOut("0.161.0", 1);
  const second = await rollOut("0.162.0", 2);
  report("a host with its first configuration and update", empty, first, 16);
  report("a host in one more rollout", first, second, 4);
}

function report(name: string, before: Sizes, after: Sizes, limitKiB: number): void {
  const grown = [...after]
    .map(([table, bytes]) => ({ table, kib: (bytes - (before.get(table) ?? 0)) / HOSTS / 1024 }))
    .toSorted((a, b) => b.kib - a.kib);
  const largest = grown.slice(0, 8).map(({ table, kib }) => `${table} ${kib.toFixed(2)}`);
  console.log(`KiB for ${name}: ${largest.join(", ")}.`);
  const total = grown.reduce((sum, { kib }) => sum + kib, 0);
  console.log(JSON.stringify(atMost(name, total, limitKiB, "KiB")));
}
