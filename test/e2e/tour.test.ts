/** Runs the quickstart's scripted tour as a user would, with the real programs as processes and black-box checks. */
import { execFileSync, spawn } from "node:child_process";
import { mkdtemp, rm } from "node:fs/promises";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { fileURLToPath } from "node:url";
import { expect, test } from "vitest";
import { reserveStagePorts } from "../support/stage-ports.ts";

const CLONE = fileURLToPath(new URL("../../", import.meta.url));
/** The tier `own-tour` runs in this clone, under the caller's account. */
const IS_NEW_USER = process.env["TOUR_ACCOUNT"] !== "own";
/** The tour takes five minutes, and has taken fifteen on an overloaded machine. */
const LIMIT_MS = 30 * 60_000;
/** Enough for three waves, and for ten comparison hosts besides the canary. */
const SIMULATED = 16;

test(
  "npm run quickstart -- --once: each commit updates the demo hosts, and every check of the tour passes [V17][C2][C10]",
  async () => {
    const dataDir = await mkdtemp(join(tmpdir(), "myriarch tour-"));
    await reserveStagePorts(dataDir);
    if (IS_NEW_USER && process.getuid?.() === 0) execFileSync("chown", ["-R", "nobody", dataDir]);
    const args = ["run", "quickstart", "--", "--once", "--hosts", String(SIMULATED)];
    const tour = spawn(
      IS_NEW_USER ? process.execPath : "npm",
      IS_NEW_USER ? ["scripts/as-new-user.ts", "npm", ...args] : args,
      {
        cwd: CLONE,
        // The tour must start its own PostgreSQL and Temporal, even if this shell configures others.
        env: { ...process.env, MYRIARCH_DATA: dataDir, DATABASE_URL: "", TEMPORAL_ADDRESS: "", PGSSLMODE: "require" },
        stdio: ["ignore", "pipe", "pipe"],
      },
    );
    let said = "";
    for (const stream of [tour.stdout, tour.stderr])
      stream.on("data", (piece: Buffer) => {
        said += piece.toString();
        process.stderr.write(piece);
      });
    const code = await new Promise<number | null>((resolve) => tour.once("exit", resolve));
    expect(code, said.slice(-4_000)).toBe(0);
    expect(said).toMatch(/✓ .*rollout\/demo\/7/); // the tour's last check
    await rm(dataDir, { recursive: true, force: true });
  },
  LIMIT_MS,
);
