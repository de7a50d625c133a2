/**
 * Runs each `$` line of docs/reference/myrctl.md against a server and compares the output with the page. Times and
 * request IDs are replaced with the page's. `vitest -u` rewrites the page.
 */
import { mkdtemp, readFile, rm, writeFile } from "node:fs/promises";
import type { AddressInfo } from "node:net";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { fileURLToPath } from "node:url";
import { afterAll, beforeAll, expect, test } from "vitest";
import { insertHosts, insertRollout, insertSnapshot } from "../../support/rows/api-rows.ts";
import { createTestApi, type TestApi } from "../../support/worlds/api.ts";
import { myrctl } from "../../support/myrctl.ts";

const PAGE = fileURLToPath(new URL("../../../docs/reference/myrctl.md", import.meta.url));
let api: TestApi;
let home: string;
let connection: NodeJS.ProcessEnv;
beforeAll(async () => {
  api = await createTestApi();
  const { pool } = api.database;
  await insertHosts(pool);
  await insertSnapshot(pool);
  await insertRollout(pool);
  // The page shows the sentences that a real rollout has in this state.
  await pool.query(
    "update rollouts set reason = 'wave rest needs approval', next_what = 'an operator approves wave rest'",
  );
  api.answerControl(async (_fleet, _n, control) => ({ status: 200, answer: ANSWERS[control] ?? NOTHING }));
  await api.app.listen({ host: "127.0.0.1", port: 0 });
  home = await mkdtemp(join(tmpdir(), "home-"));
  await writeFile(join(home, "token"), api.tokens.operator);
  const { port } = api.app.server.address() as AddressInfo;
  connection = { MYRIARCH_SERVER: `http://127.0.0.1:${port}`, MYRIARCH_TOKEN_FILE: join(home, "token") };
});
afterAll(async () => {
  await rm(home, { recursive: true });
  await api.close();
});

const NOTHING = { changed: false, state: "running", message: "nothing" };
const ANSWERS: Record<string, typeof NOTHING> = {
  pause: {
    changed: true,
    state: "paused",
    message: "paused by ana: disk alarm in fra; next: an operator resumes, aborts or rolls back",
  },
  resume: { changed: true, state: "waiting_approval", message: "resumed (was: paused by ana: disk alarm in fra)" },
  approve: { changed: true, state: "running", message: "wave rest is in progress; next: hosts report their progress" },
};

/** Splits a command line into arguments as a shell would. `input` is true if the line redirects stdin. */
function wordsOf(line: string): { words: string[]; input: boolean } {
  const [command = "", from] = line.split(" < ");
  const words = Array.from(command.matchAll(/"([^"]*)"|(\S+)/g), ([, quoted, plain]) => quoted ?? plain ?? "");
  return { words: words.slice(1), input: from !== undefined };
}

async function answerOf(line: string): Promise<string> {
  const { words, input } = wordsOf(line);
  // The page's contexts name fictional servers. Environment variables override them, so calls reach the test server.
  const env = words[0] === "config" ? { HOME: home } : { HOME: home, ...connection };
  const { out, err } = await myrctl(words, env, false, input ? api.tokens.operator : "");
  return `${out}${err}`
    .replaceAll(home, "/home/ana")
    .replaceAll(/\d{4}-\d\d-\d\d \d\d:\d\d:\d\d(?=Z| UTC)/g, "2026-11-29 02:14:07")
    .replaceAll(/\d{4}-\d\d-\d\dT\d\d:\d\d:\d\d\.\d+Z/g, "2026-11-29T02:14:07.000Z")
    .replaceAll(/request [\da-f-]{36}/g, "request 7d0b3c1e-5b1f-4a53-9a59-0b6a5f0c2d11")
    .trimEnd();
}

test("every block of the page is what myrctl prints", async () => {
  const page = await readFile(PAGE, "utf8");
  const parts = page.split(/(?<=^```console\n)([\s\S]*?)(?=^```$)/m);
  const told: string[] = [];
  for (const [i, part] of parts.entries()) {
    if (i % 2 === 0) {
      told.push(part);
      continue;
    }
    for (const line of part.split("\n").filter((it) => it.startsWith("$ "))) {
      const answer = await answerOf(line.slice(2));
      expect(answer, line).not.toMatch(/unknown command|unknown option|no server is configured/);
      told.push(`${line}\n${answer}\n`);
    }
  }
  expect(parts.length).toBeGreaterThan(8);
  await expect(told.join("")).toMatchFileSnapshot(PAGE);
});

test("no token is on the page", async () => {
  expect(await readFile(PAGE, "utf8")).not.toMatch(/myr_(api|enroll)_/);
});
