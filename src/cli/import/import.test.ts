import { mkdir, mkdtemp, readdir, readFile, rm, writeFile } from "node:fs/promises";
import { tmpdir } from "node:os";
import { dirname, join } from "node:path";
import { afterEach, beforeEach, describe, expect, it } from "vitest";
import { parse } from "yaml";
import { myrctl, type Said } from "../../../test/support/myrctl.ts";
import { DEFAULT_LIMITS } from "../../domain/gitops/repository-files.ts";
import { validateRevision } from "../../domain/gitops/validate.ts";
import { planImport, type ImportPlan } from "../../domain/import/plan-import.ts";
import { ImportRefused } from "../../domain/import/refused.ts";
import type { ImportReport } from "./import-text.ts";
import { disprove, repositoryFiles } from "./prove.ts";

const SERVICE = "service:\n  pipelines:\n    logs: {receivers: [otlp], exporters: [otlphttp]}\n";
/** A configuration whose exporter has these lines as its settings. */
const config = (...settings: string[]): string =>
  `receivers:\n  otlp:\n    protocols:\n      grpc:\nexporters:\n  otlphttp:\n${settings.map((line) => `    ${line}\n`).join("")}${SERVICE}`;

const planOf = (...texts: string[]): ImportPlan =>
  planImport(
    texts.map((text, k) => ({ name: `c${k}`, label: `c${k}.yaml`, text, isMasked: false })),
    { base: "shared", priority: 100 },
  );

function problemsOf(plan: ImportPlan): string[] {
  const verdict = validateRevision(repositoryFiles(plan), DEFAULT_LIMITS);
  return disprove(plan, verdict, verdict.issues);
}

const configOf = ({ files }: ImportPlan, name: string): unknown =>
  (parse(files.find(({ path }) => path === `blueprints/${name}.yaml`)?.text ?? "") as { spec: { config: unknown } })
    .spec.config;

it("marks a variable that replaces only a part of a value", () => {
  const { secrets } = planOf(config("endpoint: http://ada:Winter2026pw@localhost", "password: Summer2026pw"));
  expect(secrets.map(({ path, isPart }) => [path, isPart])).toEqual([
    ["exporters.otlphttp.endpoint", true],
    ["exporters.otlphttp.password", undefined],
  ]);
});

describe("a blueprint renders equal to its original", () => {
  it.each([
    ['a: "{{ .Name }}"'],
    ["a: '{% if x %}{{{ y }}}{% endraw %} {'"],
    ["a: '{{{'"],
    ["a: |", "  {{ one }}", "", "   # two"],
    ["a: >-", "  one", "  two"],
    ["a: [65_536, 0644, 0b11, 0o17, 0x1F, -0x1F, +1, 1e3, .5, 1_0.5, 9007199254740993, 08, '0644', 1.2.3, 10s, yes]"],
    ["a: {b: null, c: ~, d: }", "e: [null, ~]"],
    ["a: &one {b: 1, c: 2}", "d: {<<: *one, c: 3}"],
    ["a: &one {b: 1, c: 2}", "d: {<<: [*one, {b: 5, e: 6}], c: 3}", "token: abc"],
    ["a: ${env:A:-x} $$1", "200: !!str 1"],
  ])("with the setting %s", (...settings) => {
    expect(problemsOf(planOf(config(...settings)))).toEqual([]);
  });

  it("the collector's shorthands are written out", () => {
    const shorthands = "service:\n  telemetry::logs::level: debug # why\n  telemetry: {logs::encoding: json}\n";
    const plan = planOf(config("tls::insecure: true").replace("[otlp]", "otlp").replace("service:\n", shorthands));
    expect(configOf(plan, "c0")).toMatchObject({
      exporters: { otlphttp: { tls: { insecure: true } } },
      service: {
        telemetry: { logs: { level: "debug", encoding: "json" } },
        pipelines: { logs: { receivers: ["otlp"] } },
      },
    });
    expect(problemsOf(plan)).toEqual([]);
  });

  it("the equality check detects a changed value, a changed type and a lost key without a value", () => {
    const plan = planOf(config("a: 1", "b: 2"));
    const change = (text: string): string =>
      text.replace("a: 1", "a: 3").replace("b: 2", "b: '2'").replace("grpc:", "{}");
    const files = plan.files.map((file) => ({ ...file, text: change(file.text) }));
    expect(problemsOf({ ...plan, files }).map((problem) => problem.split(" ")[1])).toEqual([
      "receivers.otlp.protocols.grpc",
      "exporters.otlphttp.a",
      "exporters.otlphttp.b",
    ]);
  });
});

describe("secrets", () => {
  it.each([
    ["password: PLANTED", { password: "${env:OTLPHTTP_PASSWORD}" }],
    ["password: 123456", { password: "${env:OTLPHTTP_PASSWORD}" }],
    ["clientSecret: PLANTED # was PLANTED", { clientSecret: "${env:OTLPHTTP_CLIENTSECRET}" }],
    ["token: ${env:T:-PLANTED}", { token: "${env:T}" }],
    ["a: {token: '${T:-PLANTED}'}\n    token: ${T:-PLANTED}", { a: { token: "${env:T}" }, token: "${env:T}" }],
    ["token: ${env:A:-PLANTED}${env:B:-PLANTED}", { token: "${env:OTLPHTTP_TOKEN}" }],
    ...["0012345670", "true", "1e3", "2024-01-15", "[PLANTED]", "a: PLANTED", "#PLANTED"].map(
      (text): [string, object] => [
        `password: "${text}"`,
        { password: "${env:OTLPHTTP_PASSWORD}${env:KEEP_AS_TEXT:-}" },
      ],
    ),
    ["api: {key: PLANTED}", { api: { key: "${env:OTLPHTTP_KEY}" } }],
    [
      "headers: {Authorization: Bearer PLANTED, a: b}",
      { headers: { Authorization: "Bearer ${env:OTLPHTTP_AUTHORIZATION}", a: "b" } },
    ],
    ["headers: [{name: x-key, value: PLANTED}]", { headers: [{ name: "x-key", value: "${env:OTLPHTTP_X_KEY}" }] }],
    [
      "url: https://me:PLANTED@a.test/?token=PLANTED&b=c",
      { url: "https://me:${env:OTLPHTTP_URL}@a.test/?token=${env:OTLPHTTP_URL_2}&b=c" },
    ],
    ["db: host=a password=PLANTED port=1", { db: "host=a password=${env:OTLPHTTP_DB} port=1" }],
    [
      "a: {token: &t PLANTED, b: {token: *t}}",
      { a: { token: "${env:OTLPHTTP_TOKEN}", b: { token: "${env:OTLPHTTP_TOKEN_2}" } } },
    ],
    ["a: 1\n    # password: PLANTED", { a: 1 }],
  ])("%s is replaced", (setting, otlphttp) => {
    const plan = planOf(config(setting));
    expect(configOf(plan, "c0")).toMatchObject({ exporters: { otlphttp } });
    expect(JSON.stringify([plan.files, plan.secrets])).not.toContain("PLANTED");
    expect(problemsOf(plan)).toEqual([]);
  });

  it.each(["password: ${env:T:-PLANTED2}", "a: ${env:T}"])("a secret default beside %s is refused", (other) => {
    const refused = () => planOf(config("token: ${env:T:-PLANTED}", other));
    expect(refused).toThrow(ImportRefused);
    expect(refused).toThrow(/^(?!.*PLANTED).*exporters\.otlphttp\.token/s);
  });

  it.each([
    "token: ${env:T}",
    "token: Bearer ${file:/t}",
    "password: $LEGACY",
    "password: ''",
    "token_file: /etc/token",
    "access_token_passthrough: true",
    "authorization: {type: Bearer}",
    "url: https://me:${env:P}@a.test",
    "url: https://${env:LOGIN}@a.test",
    "regex: token=.+",
    "actions: [{key: token, action: update, value: hidden}]",
    `statements: ['replace_pattern(body, "password=[^ ]+", "password=***")']`,
  ])("%s is not treated as a secret", (setting) => {
    expect(planOf(config(setting)).secrets).toEqual([]);
  });
});

describe("similar files", () => {
  it("share only what all have, and a list only if it is identical", () => {
    const plan = planOf(
      config("same: 1 # first", "order: [a, b]", "tls:", "only: 1"),
      config("same: 1 # second", "order: [b, a]", "tls: {insecure: true}"),
    );
    expect(configOf(plan, "shared")).toEqual(parse(config("same: 1")));
    expect(configOf(plan, "c0")).toEqual({ exporters: { otlphttp: { order: ["a", "b"], tls: null, only: 1 } } });
    expect(plan.files[0]?.text).toMatch(/# second[^]*# first/);
    expect(problemsOf(plan)).toEqual([]);
  });

  it("may be identical, and get no base without a component in common", () => {
    expect(problemsOf(planOf(config("a: 1"), config("a: 1")))).toEqual([]);
    expect(planOf(config("a: 1"), config("a: 2").replace("grpc", "http")).base).toBeUndefined();
  });
});

describe("myrctl import", { timeout: 120_000 }, () => {
  let folder = "";
  let repo = "";
  beforeEach(async () => {
    folder = await mkdtemp(join(tmpdir(), "myriarch-import-"));
    repo = join(folder, "repo");
  });
  afterEach(() => rm(folder, { recursive: true, force: true }));

  async function run(files: Record<string, string | Buffer>, ...flags: string[]): Promise<Said> {
    for (const [name, content] of Object.entries(files)) {
      await mkdir(dirname(join(folder, name)), { recursive: true });
      await writeFile(join(folder, name), content);
    }
    return myrctl(["import", ...Object.keys(files).map((name) => join(folder, name)), "--into", repo, ...flags]);
  }

  it("lists a secret by its line, and does not write it", async () => {
    const { code, out, err } = await run({ "web.yaml": config("password: PLANTED") });
    expect([code, err]).toEqual([0, ""]);
    expect(out).toContain("web.yaml:7  exporters.otlphttp.password  ${env:OTLPHTTP_PASSWORD}");
    expect(out + (await readFile(join(repo, "blueprints/web.yaml"), "utf8"))).not.toContain("PLANTED");
  });

  it("prefixes equal file names with their folders, reads UTF-16, and writes nothing in a dry run", async () => {
    const windows = Buffer.from(`\uFEFF${config("a: 2").replaceAll("\n", "\r\n")}`, "utf16le");
    const { out } = await run({ "web/config.yaml": config("a: 1"), "db/config.yaml": windows }, "--dry-run", "--json");
    const report = JSON.parse(out) as ImportReport;
    expect(report).toMatchObject({
      written: false,
      base: "shared",
      fleets: [{ name: "web-config" }, { name: "db-config" }],
    });
    expect(await readdir(folder)).not.toContain("repo");
  });

  it.each([
    ["broken YAML", 'token: "PLANTED\nservice: {'],
    ["another kind of file", "apiVersion: v1\nkind: Secret\ndata: PLANTED"],
    ["two documents", `${config("a: 1")}---\n${config("a: 2")}`],
    ["a circular alias", config("a: &a [*a]")],
    ["an undefined component", config("token: PLANTED").replace("[otlp]", "[jaeger]")],
  ])("refuses %s, and writes nothing for the good file either", async (_, text) => {
    const { code, out, err } = await run({ "good.yaml": config("a: 1"), "bad.yaml": text }, "--no-base");
    expect([code, out]).toEqual([1, ""]);
    expect(err).toContain("bad.yaml");
    expect(err).not.toContain("PLANTED");
    expect(await readdir(folder)).not.toContain("repo");
  });

  it("changes nothing if a file or an object of that name exists", async () => {
    await myrctl(["init", repo]);
    const before = await readdir(repo, { recursive: true });
    expect(await run({ "linux.yaml": config("a: 1") })).toMatchObject({ code: 1 });
    expect(await readdir(repo, { recursive: true })).toEqual(before);
    const other = "apiVersion: myriarch.dev/v1alpha1\nkind: Blueprint\nmetadata: {name: web}\nspec: {}\n";
    await writeFile(join(repo, "other.yaml"), other);
    expect(await run({ "web.yaml": config("a: 1") })).toMatchObject({ code: 1 });
    expect(await readdir(join(repo, "fleets"))).toEqual(["linux.yaml"]);
  });

  it("imports a file from inside the repository, and reports that it must be moved", async () => {
    const { out } = await run({ "repo/collector.yaml": config("a: 1") }, "--json");
    expect(JSON.parse(out)).toMatchObject({ written: true, originalsInFolder: ["collector.yaml"] });
  });

  it.each([
    [[]],
    [["a.yaml", "--agent", "a"]],
    [["a.yaml", "b.yaml", "--name", "a"]],
    [["a.yaml", "--name", "A"]],
    [["absent.yaml"]],
  ])("%j is a usage error", async (args) => {
    expect(await myrctl(["import", ...args, "--into", repo])).toMatchObject({ code: 2, out: "" });
  });
});
