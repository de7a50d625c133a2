/** When the quickstart fails to start, it must report the cause at once and leave no process running. */
import { spawn, type ChildProcess } from "node:child_process";
import { once } from "node:events";
import { mkdir, mkdtemp, rm, writeFile } from "node:fs/promises";
import { createServer } from "node:net";
import { tmpdir } from "node:os";
import { delimiter, join } from "node:path";
import { fileURLToPath } from "node:url";
import { afterAll, afterEach, beforeAll, expect, onTestFinished, test } from "vitest";
import { findProcesses } from "../../src/embedded/processes.ts";
import { ensureTemporal } from "../../src/embedded/temporal-program.ts";
import { eventually } from "../support/eventually.ts";
import { lowPort } from "../support/low-port.ts";
import { reserveStagePorts } from "../support/stage-ports.ts";

const QUICKSTART = fileURLToPath(new URL("../../src/demo/quickstart.ts", import.meta.url));
/** A flag that Temporal's CLI 1.7.0 neither lists nor accepts. */
const NEWER_FLAG = "--ui-disable-news-fetch";

let dataDir: string;
let serverPort: number;
let child: ChildProcess | undefined;
let said: string;

beforeAll(async () => {
  dataDir = await mkdtemp(join(tmpdir(), "myriarch-start-"));
  serverPort = await reserveStagePorts(dataDir);
  const { path } = await ensureTemporal(console.error);
  const olderTemporal = `#!/bin/sh
case "$*" in
  *${NEWER_FLAG}*) echo "Error: unknown flag: ${NEWER_FLAG}" >&2; exit 1 ;;
  *--help*) '${path}' "$@" | grep -v -e ${NEWER_FLAG} ;;
  *) exec '${path}' "$@" ;;
esac
`;
  await mkdir(join(dataDir, "bin"));
  await writeFile(join(dataDir, "bin", "temporal"), olderTemporal, { mode: 0o755 });
});
afterEach(async () => {
  child?.kill("SIGTERM");
  await exitCode();
});
afterAll(() => rm(dataDir, { recursive: true, force: true }));

function start(env: NodeJS.ProcessEnv = {}): void {
  said = "";
  child = spawn(process.execPath, [QUICKSTART, "--first-rollout"], {
    env: {
      ...process.env,
      PATH: `${join(dataDir, "bin")}${delimiter}${process.env["PATH"]}`,
      MYRIARCH_DATA: dataDir,
      MYRIARCH_TEMPORAL_BIN: "",
      DATABASE_URL: "",
      TEMPORAL_ADDRESS: "",
      ...env,
    },
    stdio: ["ignore", "pipe", "pipe"],
  });
  for (const stream of [child.stdout, child.stderr]) stream?.on("data", (part: Buffer) => (said += part.toString()));
}

async function exitCode(): Promise<number | null | undefined> {
  if (child?.exitCode === null && child.signalCode === null) await once(child, "close");
  return child?.exitCode;
}

/**
 * Waits until the step that starts myriarchd begins: Temporal runs, the ports are chosen, and the server does not
 * listen yet.
 */
const untilServerStarts = () =>
  eventually("the step that starts myriarchd", () => {
    expect(child?.exitCode, said).toBeNull();
    return said.includes("myriarchd");
  });
const leftRunning = () => findProcesses((args) => args.some((arg) => arg.includes(dataDir)));

function expectCleanFailure(...named: string[]): void {
  for (const word of named) expect(said).toContain(word);
  expect(said).not.toMatch(/^\s+at .*:\d+:\d+/m);
  expect(leftRunning()).toEqual([]);
}

test("starts an older Temporal from PATH; SIGTERM during start-up stops everything", async () => {
  start();
  await untilServerStarts();
  child?.kill("SIGTERM");
  expect(await exitCode(), said).toBe(130);
  expect(said).not.toContain("/login?link=");
  expect(leftRunning()).toEqual([]);
});

test("the quickstart exits with the cause, instead of crash looping, if another program takes its port during startup", async () => {
  start();
  await untilServerStarts();
  const other = createServer().listen(serverPort, "127.0.0.1");
  onTestFinished(() => void other.close());
  expect(await exitCode(), said).toBe(1);
  expectCleanFailure("EADDRINUSE", `127.0.0.1:${serverPort}`);
});

test("the quickstart exits with the cause if nothing listens on TEMPORAL_ADDRESS", async () => {
  const address = `127.0.0.1:${await lowPort()}`;
  start({ TEMPORAL_ADDRESS: address });
  expect(await exitCode(), said).toBe(1);
  expectCleanFailure("TEMPORAL_ADDRESS", address, "ECONNREFUSED");
});
