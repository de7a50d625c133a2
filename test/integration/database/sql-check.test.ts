/** Checks the SQL in src against the migrated schema (docs/internals/architecture.md). */
import { globSync, readFileSync } from "node:fs";
import { fileURLToPath } from "node:url";
import { API, type Project } from "typescript/unstable/sync";
import { afterAll, afterEach, beforeAll, beforeEach, expect, onTestFinished, test } from "vitest";
import { createTestDatabase, type TestDatabase } from "../../support/database.ts";
import { startOldestPostgres } from "../../support/oldest-postgres.ts";
import { checkQueries } from "../../support/sql/check-queries.ts";
import { type Examples, findQueries, type Query } from "../../support/sql/find-queries.ts";
import { evaluateIn } from "../../support/sql/module-scope.ts";

const ROOT = fileURLToPath(new URL("../../../", import.meta.url));
const keysOf = async (file: string, constant: string): Promise<string[]> =>
  Object.keys((await evaluateIn(`${ROOT}src/${file}`, constant, new Map())) as object);
const VIEWS = await keysOf("store/agent/agent-list.ts", "GROUPS");

/** Values for expressions that depend on run-time data. Give one for each form that the text can take. */
const EXAMPLES: Examples = {
  "store/dump.ts": { table: [{ name: "agents", columns: ["uid"] }] },
  "store/listen.ts": { channel: ["example"] },
  "store/auth/tokens.ts": { kind: await keysOf("store/auth/tokens.ts", "TABLES") },
  "store/rollout/rollouts.ts": { lock: ["update", "share"] },
  "store/views/commit-of.ts": { subject: [{}] },
  "store/agent/agent-list.ts": { filter: [{}, { perHost: true }, ...VIEWS.map((view) => ({ view }))] },
  "store/admission/waiting-hosts.ts": {
    at: [
      { n: 0, k: null, direction: "forward", isOrdered: false },
      { n: 1, k: 1, direction: "forward", isOrdered: true },
      { n: 1, k: null, direction: "back", isOrdered: true },
    ],
  },
};

/** Uses of `query` that have no text of their own. */
const EXEMPT: string[] = [
  // Sends COPY for the tables in the catalog. standalone-backup.test.ts runs that on all of them.
  "src/store/dump.ts needs EXAMPLES: rows = copy.to(`copy ${targetOf(table)} to stdout`) is only known at run time",
  // Sends the migration files, which have built the schema under test.
  "src/store/migrate.ts needs EXAMPLES: restore is not called directly",
  // Passes on the statements of all other calls.
  "src/store/preparing-client.ts needs EXAMPLES: client.query is not called directly",
];

let api: API;
let project: Project;
let queries: Query[];
let db: TestDatabase;
beforeAll(async () => {
  api = new API({ cwd: ROOT });
  project = api.updateSnapshot({ openProjects: [`${ROOT}tsconfig.json`] }).getProjects()[0] as Project;
  queries = await findQueries(project, `${ROOT}src/`, EXAMPLES);
});
afterAll(() => api.close());
beforeEach(async () => {
  db = await createTestDatabase();
});
afterEach(() => db.drop());

async function problemsOn({ pool }: TestDatabase): Promise<string[]> {
  const problems = await checkQueries(pool, project.checker, queries);
  const lines = problems.map(({ file, line, code, message }) =>
    code === "unresolved" ? `src/${file} needs EXAMPLES: ${message}` : `src/${file}:${line}: ${message}`,
  );
  return lines.toSorted();
}

test("every statement and row type in src matches the schema", async () => {
  expect(await problemsOn(db)).toEqual(EXEMPT);
});

test("the oldest supported PostgreSQL accepts every migration and statement [C16]", async () => {
  const server = await startOldestPostgres();
  onTestFinished(() => server.stop());
  const old = await createTestDatabase(server.url);
  onTestFinished(() => old.drop());
  expect(await problemsOn(old)).toEqual(EXEMPT);
});

test("finds every call that a text search finds", () => {
  const found = new Set(queries.map(({ file, line }) => `${file}:${line}`));
  const calls = globSync("**/*.ts", { cwd: `${ROOT}src`, exclude: ["**/*.test.ts"] }).flatMap((file) =>
    readFileSync(`${ROOT}src/${file}`, "utf8")
      .split("\n")
      .flatMap((text, i) => (/\.query[<(]/.test(text) ? [{ file, line: i + 1 }] : [])),
  );
  // The other calls are Temporal queries.
  expect(calls.filter(({ file, line }) => !found.has(`${file}:${line}`)).map(({ file }) => file)).toEqual([
    "api/temporal/rollout-controls.ts",
    "api/temporal/rollout-controls.ts",
  ]);
});

test.each([
  ["is renamed", "rename column name to title", "42703"],
  ["changes its type", "alter column name type bytea using name::bytea", "wrong_type"],
])("fails when a column %s", async (_, change, code) => {
  await db.pool.query(`alter table migrations ${change}`);
  const affected = queries.filter(({ file }) => file === "store/migrate.ts");
  expect(await checkQueries(db.pool, project.checker, affected)).toContainEqual(expect.objectContaining({ code }));
});

test("reports wrong row types, wrong variants of a text, and texts that it cannot find", async () => {
  const samples = await findQueries(project, `${ROOT}test/fixtures/sql/`, {});
  const problems = await checkQueries(db.pool, project.checker, samples);
  expect(problems.map(({ line, code }) => [line, code])).toEqual([
    [4, "42703"],
    [8, "wrong_type"],
    [9, "wrong_type"],
    [10, "missing_column"],
    [11, "wrong_type"],
    [12, "parameter_count"],
    [13, "42703"],
    [14, "42P01"],
    [19, "unresolved"],
    [20, "untyped_rows"],
  ]);
});
