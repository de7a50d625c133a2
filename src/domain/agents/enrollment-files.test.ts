import { expect, it } from "vitest";
import { parse } from "yaml";
import { GITLAB_RULE, newTestKey } from "../../../test/support/fakes/signers.ts";
import { parseUpdaterConfig } from "../../updater/config.ts";
import { agentSettingsOf, variablesFileOf } from "../updater/collector-launch.ts";
import { enrollmentFiles, type EnrollmentChoices, type ExistingFiles } from "./enrollment-files.ts";
import { WINDOWS_LAYOUT } from "./host-layout.ts";

const FIRST = { server: "https://a.example.com", token: "first" };
const filesFor = (choices: EnrollmentChoices, existing: ExistingFiles = {}): Record<string, string> =>
  Object.fromEntries(enrollmentFiles(choices, existing).map(({ name, content }) => [name, content]));

it("enrolling again changes no file, even without the earlier options", () => {
  const files = filesFor({ ...FIRST, transport: "http", caFile: "/ca.pem" });
  expect(parse(files["supervisor"] ?? "").server).toMatchObject({
    endpoint: "https://a.example.com/v1/opamp",
    tls: { ca_file: "/ca.pem" },
  });
  expect(parse(files["updater"] ?? "").server.tls).toEqual({ caFile: "/ca.pem" });
  expect(filesFor(FIRST, files)).toEqual(files);
});

it.each([
  ["otelcol-acme", "otelcol-acme"],
  ["otelcol-contrib", "otelcol"],
  ["1e3", "true"],
])("writes %s with the binary %s and its signer, keeps them, and replaces only the signer", (name, binary) => {
  const publicKeys = newTestKey().pem + newTestKey().pem;
  const settingsOf = (files: Record<string, string>) => {
    const read = parseUpdaterConfig(files["updater"] ?? "", "updater.yaml");
    return read.ok ? read.settings : read.issues;
  };
  const keyed = filesFor({ ...FIRST, collector: { name, binary, trust: { publicKeys } } });
  expect(settingsOf(keyed)).toMatchObject({ distribution: name, binary, update: { publicKeys } });
  expect(parse(keyed["supervisor"] ?? "").agent).toMatchObject({
    executable: `/opt/otelcol/current/${binary}`,
    description: { identifying_attributes: { "service.name": name } },
  });
  expect(filesFor(FIRST, keyed)).toEqual(keyed);

  for (const existing of [{}, keyed]) {
    const keyless = filesFor({ ...FIRST, collector: { name, binary, trust: GITLAB_RULE } }, existing);
    const update = { ...GITLAB_RULE, trustedRootFile: "/etc/myriarch/trusted_root.json" };
    expect(settingsOf(keyless)).toMatchObject({ distribution: name, binary, update });
    expect(settingsOf(keyless)).not.toHaveProperty("update.publicKeys");
    const again = filesFor({ ...FIRST, collector: { name, binary, trust: { publicKeys } } }, keyless);
    expect(settingsOf(again)).toMatchObject({ update: { publicKeys } });
  }
});

it("switches server and token, and keeps the operator's edits", () => {
  const files = filesFor(FIRST);
  const edited = {
    ...files,
    updater: (files["updater"] ?? "")
      .replace(/tokenFile: .*/, "token: first")
      .replace(/# minimumVersion.*/, 'minimumVersion: "0.160.0"'),
    base: "# my own\n",
    environment: `API_KEY=mine\n${files["environment"]}`,
  };
  const next = filesFor({ server: "https://b.example.com", token: "second" }, edited);
  expect(JSON.stringify(next)).not.toMatch(/a\.example\.com|first/);
  expect(parse(next["updater"] ?? "")).toMatchObject({
    server: { endpoint: "wss://b.example.com/v1/opamp", tokenFile: "/etc/myriarch/enrollment-token" },
    update: { minimumVersion: "0.160.0" },
  });
  expect(next).toMatchObject({
    base: "# my own\n",
    environment: "API_KEY=mine\nMYRIARCH_ENROLLMENT_TOKEN=second\n",
    token: "second\n",
  });
});

it("pins service.name to the distribution that an existing configuration runs", () => {
  const { supervisor = "" } = filesFor(FIRST, {
    supervisor: "agent:\n  executable: /opt/otelcol/current/otelcol-k8s\n",
  });
  expect(parse(supervisor).agent.description.identifying_attributes).toEqual({ "service.name": "otelcol-k8s" });
});

it("allows logs, unless they were turned off", () => {
  const off = filesFor({ ...FIRST, logs: false });
  const runs = [filesFor(FIRST), off, filesFor(FIRST, off), filesFor({ ...FIRST, logs: true }, off)];
  expect(runs.map((files) => parse(files["updater"] ?? "").diagnostics.logs)).toEqual([true, false, false, true]);
});

it("keeps secrets out of the supervisor's file on Windows, where the updater still finds the variables", () => {
  const values = { A: "a$$b${c}\nd", B: "0123" };
  const choices = { ...FIRST, variables: new Map(Object.entries(values)) };
  const write = (existing: ExistingFiles): ExistingFiles =>
    Object.fromEntries(enrollmentFiles(choices, existing, WINDOWS_LAYOUT).map(({ name, content }) => [name, content]));
  const files = write({});
  const config: unknown = parse(files.supervisor ?? "");
  expect(JSON.stringify(config)).not.toMatch(/first|0123/);
  expect(files.token).toBe("first");
  expect(variablesFileOf(config)).toBe(WINDOWS_LAYOUT.paths.environment);
  expect(agentSettingsOf(config, {}, parse(files.environment ?? "")).env).toMatchObject(values);
  expect(write(files)).toEqual(files);
  expect(() => write({ environment: "A=1" })).toThrow("variables.yaml");
  expect(() => write({ supervisor: "agent: {env: {A: mine}}" })).toThrow("agent.env");
});
