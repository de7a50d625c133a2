/** `myrctl watch snippet` and its endpoint. test/interop/watch-readme.test.ts gives the output to real collectors. */
import { mkdtemp, readFile, rm, writeFile } from "node:fs/promises";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { afterAll, beforeAll, expect, it } from "vitest";
import { findEnrollments } from "../../../src/store/auth/credentials.ts";
import { hashSecret, listEnrollmentTokens } from "../../../src/store/auth/tokens.ts";
import { myrctl } from "../../support/myrctl.ts";
import { createTestApi, type TestApi } from "../../support/worlds/api.ts";

const CONFIG = "{exporters: {otlp: {password: planted}}, service: {pipelines: {}, extensions: [oidc]}}";
let api: TestApi;
let folder: string;

beforeAll(async () => {
  api = await createTestApi({ now: () => new Date() });
  const server = await api.app.listen({ host: "127.0.0.1", port: 0 });
  folder = await mkdtemp(join(tmpdir(), "myriarch-snippet-"));
  await writeFile(join(folder, "admin"), api.tokens.admin);
  await writeFile(join(folder, "silent"), "#!/bin/sh\n", { mode: 0o700 });
  await writeFile(join(folder, "cli.json"), JSON.stringify({ server, tokenFile: join(folder, "admin") }));
});
afterAll(async () => {
  await api?.close();
  await rm(folder, { recursive: true, force: true });
});

const run = (line: string, input = "") =>
  myrctl(
    `watch snippet ${line}`.split(" ").map((word) => word.replace("FOLDER", folder)),
    { MYRIARCH_DATA: folder },
    false,
    input,
  );
const tokenIn = (text: string): string => /myr_enroll_[\w-]+/.exec(text)?.[0] ?? "";
const countTokens = async (): Promise<number> => (await listEnrollmentTokens(api.database.pool)).length;

it("creates a watch-only token, and can use it again", async () => {
  const first = await run("--config - --name web --label site=a", CONFIG);
  const token = tokenIn(first.out);
  expect([first.code, tokenIn(first.err)], first.err).toEqual([0, ""]);
  const found = await findEnrollments(api.database.pool, [hashSecret(token)], new Date());
  expect([...found.values()]).toMatchObject([{ name: "web", labels: { site: "a" }, watchOnly: true }]);

  const before = await countTokens();
  await writeFile(join(folder, "watch"), `${token}\n`);
  const helm = await run("--for helm --config - --watch-token-file FOLDER/watch", "mode: daemonset");
  expect([helm.code, tokenIn(helm.out), tokenIn(helm.err), await countTokens()]).toEqual([0, "", token, before]);
});

it("with --out, a refusal creates no file and keeps an earlier one", async () => {
  const write = async (config: string): Promise<number> =>
    (await run("--config - --out FOLDER/watch.yaml", config)).code;
  const saved = (): Promise<string> => readFile(join(folder, "watch.yaml"), "utf8");
  const refused = "service: ${file:service.yaml}";
  expect(await write(refused)).toBe(2);
  await expect(saved()).rejects.toMatchObject({ code: "ENOENT" });
  expect(await write(CONFIG)).toBe(0);
  const first = await saved();
  expect(tokenIn(first)).not.toBe("");
  expect([await write(refused), await saved()]).toEqual([2, first]);
});

it("--out replaces an earlier snippet, but no other file", async () => {
  const again = "--config - --out FOLDER/again.yaml";
  expect([(await run(again, CONFIG)).code, (await run(again, CONFIG)).code]).toEqual([0, 0]);
  await writeFile(join(folder, "again.yaml"), CONFIG);
  expect([(await run(again, CONFIG)).code, await readFile(join(folder, "again.yaml"), "utf8")]).toEqual([2, CONFIG]);
});

const WITH_SECRET = "extraEnvs: [{name: DD_API_KEY, value: planted-1}]";

it("a secret in a variable goes only to --out", async () => {
  const { code, out, err } = await run("--for helm --config - --out FOLDER/secret.yaml -o json", WITH_SECRET);
  expect(code).toBe(0);
  expect(out + err).not.toContain("planted-1");
  expect(await readFile(join(folder, "secret.yaml"), "utf8")).toContain("planted-1");
});

it("with -o json, the token is only on standard output", async () => {
  const { out, err } = await run("--for helm --config - -o json", "mode: daemonset");
  const { token, secret } = JSON.parse(out) as { token: string; secret: string };
  expect([tokenIn(secret), err]).toEqual([token, ""]);
});

it.each([
  ["--for file", false],
  ["--raw-config", true],
  ["--collector-version 0.161.0", true],
  ["--collector-version 0.161.0 --no-raw-config", false],
])("with %s, the report is exact: %s", async (line, isExact) =>
  expect(JSON.parse((await run(`${line} -o json`)).out)).toMatchObject({ isExact }),
);

it.each([
  ["--config FOLDER/missing", "", "ENOENT"],
  ["--for helm", "", "--config"],
  ["--for operator", "", "--config"],
  ["--for helm --config -", WITH_SECRET, "DD_API_KEY"],
  ["--for helm --config -", "", "empty"],
  ["--for operator --config -", CONFIG, "OpenTelemetryCollector"],
  ["--collector FOLDER/missing", "", "ENOENT"],
  ["--collector FOLDER/silent", "", "components"],
  ["--collector-version new", "", "version"],
  ["--collector-version 0.149.0 --raw-config", "", "reports_raw_config"],
  ["--for helm --config -", "image: {repository: otel/opentelemetry-collector}", "opamp"],
  ["--for compose", "", "compose"],
  ["--label site", "", "key=value"],
  ["--watch-token-file FOLDER/admin", "", "--watch-only"],
  ["--watch-token-file FOLDER/watch --name x", "", "--name"],
])("%s is refused, and creates no token", async (line, input, cause) => {
  const before = await countTokens();
  expect(await run(line, input)).toEqual({ code: 2, out: "", err: expect.stringContaining(cause) });
  expect(await countTokens()).toBe(before);
});

it("the endpoint keeps the given extensions, names bad input, and logs none of it", async () => {
  const post = (payload: object, role: "admin" | "operator" = "admin") => {
    const headers = { authorization: `Bearer ${api.tokens[role]}` };
    return api.app.inject({ method: "POST", url: "/api/v1/tokens/enrollment/watch-snippet", headers, payload });
  };
  expect((await post({ config: CONFIG })).json()).toMatchObject({
    content: expect.stringMatching(/<enrollment token>.*- oidc/s),
    isExact: false,
  });
  expect((await post({ config: CONFIG, collectorVersion: "0.161.0" })).json()).toMatchObject({
    content: expect.stringContaining("reports_raw_config: true"),
    isExact: true,
  });
  expect((await post({ collectorVersion: "0.161.0", rawConfig: false })).json()).toMatchObject({ isExact: false });
  expect((await post({ for: "helm", config: CONFIG })).json()).toMatchObject({ status: 400, code: "invalid_request" });
  expect((await post({ for: "helm", config: "" })).json()).toMatchObject({ status: 400, code: "invalid_request" });
  expect((await post({}, "operator")).statusCode).toBe(403);
  expect(api.log.filter((line) => line.includes("planted"))).toEqual([]);
});
