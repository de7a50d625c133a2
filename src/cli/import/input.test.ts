import { readFile } from "node:fs/promises";
import { join } from "node:path";
import { expect, test } from "vitest";
import { parse } from "yaml";
import { configWith, GO_YAML } from "../../../test/fixtures/go-yaml.ts";
import { importTexts } from "../../../test/support/import-folder.ts";
import { validateRevision } from "../../domain/gitops/validate.ts";
import { runMyrctl } from "../program.ts";
import type { ImportReport } from "./import-text.ts";

test("reads YAML as a collector does", async () => {
  const { err, render } = await importTexts([configWith(...GO_YAML.map(([written]) => written))]);
  expect(err).toBe("");
  const attributes = GO_YAML.map(([, value], k) => ({ key: `k${k}`, action: "insert", value }));
  expect(parse(await render())).toHaveProperty("processors.resource.attributes", attributes);
});

const doubling = (first: string, times: number): string =>
  `[&a0 ${first}, ${Array.from({ length: times }, (_, k) => `&a${k + 1} [*a${k}, *a${k}]`).join(", ")}]`;

test.each([
  ["a backslash", String.raw`"C:\logs\PLANTED"`, /:6:19: .*single quotes/],
  ["an open quote", '"PLANTED\n        b: "x"', /:6:16: .*not closed/],
  ["an open list", "[PLANTED", /:7:9: .*close it with ]/],
  ["a missing space", "1\n        token:PLANTED\n      - a: 1", /:7:9: .*key: value/],
  ["a block at its key's level", "\n        |\n          PLANTED", /:7:9: .*line of its key/],
  ["a reference in a list", "[${env:PLANTED}:8888]", /:6:18: .*quote the whole value/],
  ["a reference in a map", "{a: http://${PLANTED}/x, b: 1}", /:6:28: .*inside \[ ].*quote the whole value/],
  ["a statement in a list", '[set(attributes["PLANTED"], 1)]', /:6:31: .*inside \[ ]/],
  ["an IPv6 address in a map", "{PLANTED: [::1]:80}", /:6:\d+: .*inside \[ ]/],
  ["a code fence", "1\n```", /:7:1: .*Markdown/],
  ["an unknown alias", "*PLANTED", /:6:16: .*quote a string/],
  ["a duplicate key", '{1: PLANTED, "1": b}', /:6:29: .*duplicate key/],
  ["an unknown tag", "!PLANTED", /f0.yaml:6.*tag/],
  ["an unquoted template", "{{ PLANTED }}", /:6:17: .*unrendered/],
  ["a template's statement", "1\n{% if PLANTED %}", /:7:\d+: .*unrendered/],
  ["a no-break space after a colon", "\n          token:\u00a0PLANTED", /:7:17: .*no-break space/],
  ["a deep shorthand", `{${"a::".repeat(200)}a: 1}`, /128 levels/],
  ["deep lists", "[".repeat(5000) + "]".repeat(5000), /128 levels/],
  ["too many nodes", doubling("x", 30), /1,000,000 nodes/],
  ["too much text", doubling("x".repeat(10_000), 13), /32 MiB/],
  ["a large file", "x".repeat(4 * 1024 ** 2), /the limit is 4194304/],
])("refuses %s, and quotes no value", async (_, value, cause) => {
  const { code, err } = await importTexts([configWith(value)]);
  expect([code, err]).toEqual([1, expect.stringMatching(cause)]);
  expect(err).not.toContain("PLANTED");
});

test.each([
  ['"{{ host }}:4317"', ["unrendered_template"]],
  ['"{% if a %}b{% endif %}"', ["unrendered_template"]],
  ["<%= @host %>", ["unrendered_template"]],
  ['{"{{ name }}": 1}', ["unrendered_template"]],
  ['"a ==\u00a0b"', ["no_break_space"]],
  ["{a: {batch: }, b: [{c: null, d: 1}]}", []],
  ["{grpc:}", ["colon_in_key"]],
  [`'{"a":{"b":1}} {{' # {{ a }}\u00a0`, []],
])("reports the expected warnings for the value %s", async (value, codes) => {
  const { out, paths } = await importTexts([configWith(value)], "--json");
  expect((JSON.parse(out) as ImportReport).warnings).toMatchObject(
    codes.map((code) => ({ code, source: `${paths[0]}:6` })),
  );
});

const OVERLAY = `# first
exporters:
  # second
  loki:
    password: PLANTED # third
service::pipelines::logs::exporters: [loki]
`;

test("--merge keeps comments, and names the file of each secret and warning", async () => {
  const { out, paths, repo, render } = await importTexts([configWith("1"), OVERLAY], "--merge", "--json");
  expect(JSON.parse(out)).toMatchObject({
    fleets: [{ name: "f0" }],
    secrets: [{ source: paths[1], line: 5 }],
    warnings: [
      { code: "unused_component", source: `${paths[0]}:10` },
      { code: "component_removed", source: `${paths[1]}:4`, hint: expect.stringContaining("otlphttp") as string },
    ],
  });
  expect(parse(await render())).toHaveProperty("service.pipelines.logs", {
    receivers: ["nop"],
    processors: ["resource"],
    exporters: ["loki"],
  });
  expect(await readFile(join(repo, "blueprints/f0.yaml"), "utf8")).toMatch(/# first.*# second.*# third/s);
});

test("--merge removes a replaced secret from comments", async () => {
  const earlier = OVERLAY.replace("first", "ask about PLANTED").replaceAll("PLANTED", "PLANTED-4711");
  const { repo } = await importTexts([configWith("1"), earlier, "exporters::loki::password: ${env:A}"], "--merge");
  expect(await readFile(join(repo, "blueprints/f0.yaml"), "utf8")).not.toContain("PLANTED");
});

test.each([OVERLAY, "exporters: {debug: }"])("the refusal of a partial file names --merge (%#)", async (part) => {
  const { code, err } = await importTexts([configWith("1"), part]);
  expect([code, err]).toEqual([1, expect.stringContaining("--merge")]);
});

test("no signal handler can delay Ctrl-C before the files are written", async () => {
  const { paths, repo } = await importTexts([configWith("1")], "--dry-run");
  const before = process.listenerCount("SIGINT");
  const during: number[] = [];
  const io = { out: () => {}, err: () => {}, isTerminal: false, input: async () => "" };
  await runMyrctl(["import", ...paths, "--into", repo], {}, io, "1.2.3", () => ({
    validate: async (files, limits) => {
      during.push(process.listenerCount("SIGINT"));
      return validateRevision(files, limits);
    },
    close: async () => {},
  }));
  expect(during).toEqual([before, before]);
});

test("refuses a folder, and says how to import its files", async () => {
  const { code, err } = await importTexts([], import.meta.dirname);
  expect([code, err]).toEqual([2, expect.stringContaining("is a folder")]);
});

test("a date and a whole decimal number keep their type", async () => {
  const fragile = ["1.0", "1e3", "+1.0", "1_0.0", "1.", "012345678901", "2024-01-15", "2024-1-5T10:00:00Z"];
  const others = ["!!float 1.0", "[&a 2.0, {rate: *a}]", '[1.5, 1, "1.0", "2024-01-15", !!str 2024-01-15]'];
  const text = configWith(...fragile, ...others).replace("nop:\n", "nop: {sampling_percentage: 10.0}\n");
  const { out, err, render } = await importTexts([text], "--json");
  expect(err).toBe("");
  expect(JSON.parse(out)).toMatchObject({ warnings: [] });
  const values = [
    ...[...fragile, "1.0"].map((it) => `\${yaml:${it}}`),
    ["${yaml:2.0}", { rate: "${yaml:2.0}" }],
    [1.5, 1, "1.0", "2024-01-15", "2024-01-15"],
  ];
  expect(parse(await render())).toMatchObject({
    receivers: { nop: { sampling_percentage: 10 } },
    processors: { resource: { attributes: values.map((value) => ({ value })) } },
  });
});

test("a credential in a comment is removed, and prose and a link stay", async () => {
  const comments = [
    "# old key was: api-key: 9f8e7d6c5b4a39281706f5e4d3c2b1a0SEC1",
    "# before that: 1a2b3c4d5e6f7a8b9c0d1e2f3a4b5c6d",
    "# token: ask the platform team, or see https://git.test/a/blob/9f8e7d6c5b4a39281706f5e4d3c2b1a09f8e7d6c/b",
  ];
  const { repo } = await importTexts([`${comments.join("\n")}\n${configWith("1")}`]);
  const blueprint = await readFile(join(repo, "blueprints/f0.yaml"), "utf8");
  expect(blueprint).not.toContain("SEC1");
  expect(blueprint).toContain("# before that: REMOVED\n");
  expect(blueprint).toContain(comments[2]);
});

test("the opamp extensions that the supervisor replaces are left out and listed, and another is a warning", async () => {
  const own = `${configWith("1")}  extensions: [opamp, opamp/b]\nextensions: {opamp: {server: {}}, opamp/b: {}}\n`;
  const snippet = `# watched
extensions:
  opamp/myriarch: {server: {ws: {headers: {Authorization: Bearer PLANTED}}}}
service: {extensions: [opamp, opamp/b, opamp/myriarch]}
`;
  const { out, repo, render } = await importTexts([own, snippet], "--merge", "--json");
  const removedExtensions = ["opamp", "opamp/myriarch"].map((id) => ({ fleet: "f0", id }));
  expect(JSON.parse(out)).toMatchObject({ secrets: [], removedExtensions, warnings: [{ code: "other_opamp_server" }] });
  expect(parse(await render())).toMatchObject({ extensions: { "opamp/b": {} }, service: { extensions: ["opamp/b"] } });
  expect(await readFile(join(repo, "blueprints/f0.yaml"), "utf8")).not.toMatch(/opamp(?!\/b)|watched|PLANTED/);
  const alone = await importTexts([`${configWith("1")}  extensions: [opamp]\nextensions: {opamp: {}}\n`]);
  expect(alone.out).toMatch(/except for the opamp extensions.*another server/s);
  expect(await alone.render()).not.toContain("extensions");
});

const TOKEN = "PLANTED9f86d081884c7d659a2feaa0";

test.each([
  ["{key: db.password, value: PLANTED}", /value: \W?\$\{env:\w+\}/],
  ["{key: com.splunk.signalfx.access_token, value: Bearer PLANTED}", /Bearer \$\{env:\w+\}/],
  [`'set(attributes["access_token"], "PLANTED")'`, /"\$\{env:\w+\}\\?"\)/],
  [`{key: vendor, value: ${TOKEN}}`, /value: \W?\$\{env:\w+\}/],
  [`https://a.test/in/${TOKEN}/logs`, /in\/\$\{env:\w+\}\/logs/],
  [`a/$$${TOKEN}`, /a\/\$\{env:\w+\}/],
  [`"\${env:SITE:-${TOKEN}}"`, /\$\{env:SITE\}/],
])("the likely secret in %s is replaced, listed by its line, and never printed", async (value, replacement) => {
  const { out, err, repo } = await importTexts([configWith(value)], "--json");
  const blueprint = await readFile(join(repo, "blueprints/f0.yaml"), "utf8");
  expect(out + err + blueprint).not.toContain("PLANTED");
  expect(blueprint).toMatch(replacement);
  expect(JSON.parse(out)).toMatchObject({ secrets: [{ line: 6 }], warnings: [] });
});

test("a component's ID is not taken for a secret", async () => {
  const pipelines = `{pipelines: {logs: {receivers: [nop], exporters: [debug/${TOKEN}]}}}`;
  const text = `receivers: {nop: {}}\nexporters: {debug/${TOKEN}: {}}\nservice: ${pipelines}\n`;
  expect(JSON.parse((await importTexts([text], "--json")).out)).toMatchObject({ secrets: [] });
});

test.each([
  ["otel_collector_version: 0.161.0\notel_collector_receivers: {otlp: {}}", /Ansible.*rendered file/],
  ["otelcol_config: {service: {pipelines: {}}}\nimage: a", /Ansible/],
  ["splunk_otel_collector_config: a", /Ansible/],
  ["- hosts: all\n  roles: [grafana.grafana.opentelemetry_collector]", /Ansible/],
  ["opentelemetry-collector: {mode: daemonset}", /helm template/],
  ["otelCollector: {enabled: true}", /helm template/],
])("refuses %j with advice for its own tool", async (text, advice) => {
  const { code, err } = await importTexts([text]);
  expect([code, err]).toEqual([1, expect.stringMatching(advice)]);
  expect(err).not.toMatch(/Ansible.*helm template/s);
});
