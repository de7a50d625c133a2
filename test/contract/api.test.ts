/**
 * Fuzzes a real, populated server with valid and invalid requests. No response may be a 5xx or deviate from the OpenAPI
 * document. The run is bounded and has a fixed seed.
 */
import { mkdtemp, rm, writeFile } from "node:fs/promises";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { afterAll, beforeAll, describe, expect, it } from "vitest";
import { createApiToken } from "../../src/store/auth/tokens.ts";
import { EXAMPLES, insertEverything } from "../support/rows/api-data.ts";
import { createTestDatabase, type TestDatabase } from "../support/database.ts";
import { createGitRepository, type GitRepository } from "../support/worlds/git-repository.ts";
import { ownServices } from "../support/own-services.ts";
import { startReplicas, type Replicas } from "../support/processes/replicas.ts";
import { findSchemathesis, runSchemathesis } from "../support/python/schemathesis.ts";

const SEED = 20_261_130;
/**
 * This timeout only guards against a hang. With `--max-time`, a busy machine would skip cases and an idle one would
 * fuzz until the limit.
 */
const RUN_MS = 900_000;
const CHECKS = [
  "not_a_server_error",
  "status_code_conformance",
  "content_type_conformance",
  "response_headers_conformance",
  "response_schema_conformance",
];
const LIMITS = [
  ["--checks", CHECKS.join(","), "--phases", "coverage,fuzzing", "--max-examples", "10"],
  ["--request-timeout", "90", "--seed", String(SEED)],
  ["--continue-on-failure", "--generation-database", "none", "--warnings", "off", "--no-color"],
].flat();
/** Excluded because the event stream never ends. It has its own tests. */
const STREAM = "/api/v1/events";
/** Excluded because it returns 502 if the depot is unreachable, and no depot runs here. */
const DEPOT = "/api/v1/depots/{nodeId}/status";
/**
 * Write routes that are not fuzzed. Controls and uploads wait for a worker, or return 503 without one. A generated
 * depot would make the server connect to a random address.
 */
const NOT_CHANGED = [
  "/api/v1/rollouts/{fleet}/{n}/{control}",
  "/api/v1/releases",
  "/api/v1/uploads/{id}/{file}",
  "/api/v1/depots",
  "/api/v1/depots/{nodeId}/adopt",
  "/api/v1/depots/{nodeId}/scrub",
].flatMap((path) => ["--exclude-path", path]);
const CHANGES = ["POST", "PUT", "PATCH", "DELETE"].flatMap((method) => ["--include-method", method]);

const tool = await findSchemathesis();
if (tool.path === undefined) console.log(`contract: skipped, ${tool.why}`);

describe.skipIf(tool.path === undefined)("the API conforms to its OpenAPI document", () => {
  let database: TestDatabase;
  let replicas: Replicas;
  let repository: GitRepository;
  let folder: string;
  let token: string;

  beforeAll(async () => {
    database = await createTestDatabase();
    repository = await createGitRepository();
    await repository.push("first", {
      "fleets/demo.yaml":
        "apiVersion: myriarch.dev/v1alpha1\nkind: Fleet\nmetadata: {name: demo}\nspec: {selector: {}, blueprint: none}\n",
    });
    await insertEverything(database.pool);
    const made = await createApiToken(database.pool, {
      name: "fuzz",
      owner: "fuzz",
      role: "admin",
      createdBy: "test",
      expiresAt: null,
      at: new Date(),
    });
    token = made?.token ?? "";
    const { temporalAddress } = ownServices();
    replicas = await startReplicas({ databaseUrl: database.url, temporalAddress, count: 1, gitUrl: repository.url });
    folder = await mkdtemp(join(tmpdir(), "myriarch-contract-"));
  });
  afterAll(async () => {
    await replicas?.stop();
    await database?.drop();
    await repository?.remove();
    if (folder !== undefined) await rm(folder, { recursive: true, force: true });
  });

  async function fuzz(name: string, parameters: string, filters: readonly string[]): Promise<void> {
    const url = `http://127.0.0.1:${replicas.all[0].port}`;
    const [config, described] = [join(folder, `${name}.toml`), join(folder, `${name}.json`)];
    // The token goes into a file, because arguments are visible in the process list.
    await writeFile(config, `headers = { Authorization = "Bearer ${token}" }\n${parameters}`, { mode: 0o600 });
    await writeFile(described, await describedFor(url));
    const args = [
      "--config-file",
      config,
      "run",
      described,
      "--url",
      url,
      "--exclude-path",
      STREAM,
      ...filters,
      ...LIMITS,
    ];
    const { code, text } = await runSchemathesis(tool.path ?? "", args, { cwd: folder, forMs: RUN_MS });
    const shown = text.replaceAll(token, "[token]");
    const kept = process.env["MYRIARCH_CONTRACT_OUTPUT"];
    if (kept !== undefined) await writeFile(join(kept, `${name}.txt`), shown);
    console.log(summaryOf(shown));
    expect(code, shown.slice(-20_000)).toBe(0);
  }

  it("for reads of existing objects", { timeout: RUN_MS + 10_000 }, () =>
    fuzz("read", EXAMPLES, ["--include-method", "GET", "--exclude-path", DEPOT]),
  );

  it("for writes with arbitrary input", { timeout: RUN_MS + 10_000 }, () =>
    fuzz("change", "", [...CHANGES, ...NOT_CHANGED]),
  );
});

/**
 * Fetches the OpenAPI document and rewrites tuples as plain arrays. Schemathesis converts `prefixItems` to a schema
 * that it then rejects.
 */
async function describedFor(url: string): Promise<string> {
  const answer = await fetch(`${url}/api/v1/openapi.json`);
  return JSON.stringify(await answer.json(), (_key, value: unknown) => {
    if (typeof value !== "object" || value === null || !("prefixItems" in value)) return value;
    const { prefixItems, items: _, ...rest } = value as { prefixItems: unknown; items?: unknown };
    return { ...rest, items: { anyOf: prefixItems } };
  });
}

/** The last lines of the Schemathesis output, which report the number of requests. */
const summaryOf = (text: string): string => text.split("\n").slice(-14).join("\n");
