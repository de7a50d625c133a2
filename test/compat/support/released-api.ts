/** Runs the API of release 0.2.0 from the Git history, on a database that this checkout has migrated. */
import { execFile } from "node:child_process";
import { mkdtemp, rm } from "node:fs/promises";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { promisify } from "node:util";
import type { InjectOptions } from "fastify";
import { CLONE } from "../../support/page-steps.ts";

const UNPACK = `git archive 199e3118 src package.json | tar -x -C "$0"; ln -s "$PWD/node_modules" "$0"`;
const PROGRAM = `
import pg from "pg";
import { buildApi } from "./src/api/app.ts";
import { createLogger } from "./src/api/http/logger.ts";
import { findEnrollments } from "./src/store/auth/credentials.ts";
import { hashSecret } from "./src/store/auth/tokens.ts";
const { url, requests, enrollmentTokens } = JSON.parse(process.argv[1]);
pg.types.setTypeParser(20, BigInt);
const pool = new pg.Pool({ connectionString: url });
const app = await buildApi({
  settings: { server: { publicUrl: "http://localhost", trustedProxies: [] }, auth: { apiTokens: true }, temporal: {} },
  pool, now: () => new Date(), keys: [new Uint8Array(32)], version: "0.2.0", webDir: process.cwd(),
  log: createLogger({ name: "released", level: "silent" }), plugins: { guarded: [], ownCredential: [], root: [] },
});
const answers = [];
for (const request of requests) answers.push(await app.inject(request).then((it) => ({ status: it.statusCode, body: it.json() })));
const found = await findEnrollments(pool, enrollmentTokens.map(hashSecret), new Date());
console.log(JSON.stringify({ answers, admitted: [...found.values()].map(({ id }) => id) }));
await app.close();
await pool.end();`;

type Input = { url: string; requests: InjectOptions[]; enrollmentTokens: string[] };
/** `admitted`: IDs of the enrollment tokens that the released server accepts from an agent. */
type Output = { answers: { status: number; body: unknown }[]; admitted: string[] };

export async function askReleasedApi(input: Input): Promise<Output> {
  const run = promisify(execFile);
  const cwd = await mkdtemp(join(tmpdir(), "myriarch-released-"));
  try {
    await run("bash", ["-euo", "pipefail", "-c", UNPACK, cwd], { cwd: CLONE });
    const { stdout } = await run(process.execPath, ["--input-type=module", "-e", PROGRAM, JSON.stringify(input)], {
      cwd,
    });
    return JSON.parse(stdout) as Output;
  } finally {
    await rm(cwd, { recursive: true, force: true });
  }
}
