/** From `quickstart` in a new data folder until the first rollout has succeeded (packages cached). */
import { spawn } from "node:child_process";
import { mkdtemp, rm } from "node:fs/promises";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { fileURLToPath } from "node:url";
import { atMost } from "./report.ts";

const TARGET_S = 45;
const quickstart = fileURLToPath(new URL("../src/demo/quickstart.ts", import.meta.url));
const dataDir = await mkdtemp(join(tmpdir(), "myriarch-bench-"));
try {
  const startedAt = performance.now();
  const child = spawn(process.execPath, [quickstart, "--first-rollout"], {
    env: { ...process.env, MYRIARCH_DATA: dataDir },
    stdio: ["ignore", "pipe", "inherit"],
  });
  let said = "";
  child.stdout.on("data", (piece: Buffer) => (said += piece.toString()));
  const code = await new Promise<number | null>((resolve) => child.once("exit", resolve));
  const wholeS = (performance.now() - startedAt) / 1000;
  const seconds = Number(/succeeded ([\d.]+) s/.exec(said)?.[1]);
  if (code !== 0 || !Number.isFinite(seconds)) throw new Error(`the quickstart ended with ${code}:\n${said}`);
  console.log(`62 hosts, three waves, one immediate approval; total run time ${wholeS.toFixed(1)} s.`);
  console.log(JSON.stringify(atMost("time to the first successful rollout", seconds, TARGET_S, "s")));
} finally {
  await rm(dataDir, { recursive: true, force: true });
}
