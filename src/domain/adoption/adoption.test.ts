import { createHash } from "node:crypto";
import { describe, expect, it } from "vitest";
import { parse } from "yaml";
import { BASE_CONFIGS } from "../agents/base-config.ts";
import { hostFiles } from "../agents/enrollment-snippet.ts";
import { LINUX_LAYOUT } from "../agents/host-layout.ts";
import { adoptedConfigs } from "./adopted-configs.ts";
import { componentProblem, distributionProblem, lacksNop } from "./collector-build.ts";
import { folderProblem, folderVariables, readCollectorOptions, unitProblem, wrapperProblem } from "./collector-unit.ts";
import { adoptCommand, inferRecord, planReplacement, type ReplacementFacts, type UnitFacts } from "./retired-units.ts";
import { inlineEnvironment, serviceName, serviceOfCgroup, splitWords, withWordsOf } from "./systemd-text.ts";
import { withoutIdlePipeline } from "./without-nop.ts";

describe("parsing systemd's output", () => {
  it.each([
    ["otel-agent", "otel-agent.service"],
    ["otel.v2.service", "otel.v2.service"],
    [String.raw`otel@a\x2db`, String.raw`otel@a\x2db.service`],
  ])("accepts %s as a service name", (typed, name) => expect(serviceName(typed)).toEqual({ name }));

  it.each(["", "-H", "../x", "otel*", "a b", "otel@", "otel@.service", "otel.socket"])(
    "rejects %j as a service name",
    (typed) => expect(serviceName(typed)).toHaveProperty("problem"),
  );

  it.each([
    ["0::/system.slice/otel.service\n", "otel.service"],
    ["0::/system.slice/system-otel.slice/otel@a.service/child\n", "otel@a.service"],
    ["2:cpu:/\n1:name=systemd:/system.slice/otel.service\n0::/\n", "otel.service"],
    ["1:name=systemd:/\n0::/system.slice/otel.service\n", "otel.service"],
    ["0::/user.slice/user-1.slice/user@1.service/app.slice/otel.service\n", undefined],
    ["0::/system.slice/docker-1.scope/system.slice/otel.service\n", undefined],
    ["", undefined],
  ])("the control group %j belongs to %s", (text, unit) => expect(serviceOfCgroup(text)).toBe(unit));

  it("splits a variable into words", () => {
    expect(splitWords(String.raw` --config="/a b"  '--x=c "d"' e\ f`)).toEqual(["--config=/a b", '--x=c "d"', "e f"]);
  });

  it("reads inline variables without their escapes, and notices hidden ones", () => {
    const { variables, isComplete } = inlineEnvironment(String.raw`A=1 "B= \$x \"y\"\n\\n\033" C='q' D=`);
    expect([Object.fromEntries(variables), isComplete]).toEqual([
      { A: "1", B: ' $x "y"\n\\n\x1B', C: "'q'", D: "" },
      true,
    ]);
    expect(inlineEnvironment("A=1 [unprintable]").isComplete).toBe(false);
  });

  it("takes word boundaries from the running process, if it has the same command", () => {
    const shown = ["/bin/c", "--config", "/a", "b"];
    expect(withWordsOf(shown, ["c", "--config", "/a b"])).toEqual(["/bin/c", "--config", "/a b"]);
    for (const running of [[], ["c", "--config", "/old"]]) expect(withWordsOf(shown, running)).toEqual(shown);
  });
});

describe("a unit", () => {
  const having = (properties: Record<string, string>) => (name: string) => properties[name] ?? "";

  it.each([
    ["/usr/bin/otelcol", "\x7FELF", false],
    ["/opt/start", "#!/b", true],
    ["/bin/sh", "\x7FELF", true],
    ["/usr/bin/podman", "\x7FELF", true],
  ])("that starts %s (%j) is a wrapper: %s", (program, head, isWrapper) =>
    expect(wrapperProblem(program, head) !== undefined).toBe(isWrapper),
  );

  it.each<[Record<string, string>, string[], string]>([
    [{ Transient: "yes" }, [], "transient"],
    [{ Type: "forking" }, [], "forking"],
    [{ ExecStartEx: "{ path=/c ; argv[]=/c ; flags=privileged ; pid=0 }" }, [], "User="],
    [{ DynamicUser: "yes" }, [], "DynamicUser"],
    [{ RootDirectory: "/srv" }, [], "RootDirectory"],
    [{}, ["LoadCredential"], "LoadCredential"],
    [{ RequiredBy: "app.service" }, [], "app.service"],
  ])("with %j %j is refused", (properties, settings, named) =>
    expect(unitProblem(having(properties), settings)).toContain(named),
  );

  it("with ordinary settings is accepted, and keeps its folders", () => {
    const property = having({ Type: "simple", DynamicUser: "no", WantedBy: "app.service", StateDirectory: "a b/c" });
    expect(unitProblem(property, ["User"])).toBeUndefined();
    expect(folderVariables(property)).toEqual([["STATE_DIRECTORY", "/var/lib/a:/var/lib/b/c"]]);
  });

  it("yields its files and feature gates", () => {
    expect(readCollectorOptions(["--config=/a.yaml", "--feature-gates", "+x", "--config", "file:b.yaml"])).toEqual({
      configFiles: ["/a.yaml", "b.yaml"],
      args: ["--feature-gates=+x"],
    });
  });

  it.each([
    [["--config=/a.yaml", "--set=exporters.x.key=secret"], "--set"],
    [["--config=https://me:secret@a.test/c.yaml"], "https:"],
    [["--config=/a.yaml", "secret"], "argument"],
    [[], "--config"],
  ])("with the options %j is refused, and the error omits their values", (options, named) => {
    expect(() => readCollectorOptions(options)).toThrow(named);
    expect(() => readCollectorOptions(options)).not.toThrow("secret");
  });
});

describe("a build", () => {
  const full = {
    receivers: ["nop"],
    processors: [],
    exporters: ["nop"],
    connectors: [],
    extensions: ["opamp", "health_check"],
  };

  it("needs two extensions and the host's distribution", () => {
    expect([componentProblem(full), componentProblem(undefined)]).toEqual([undefined, undefined]);
    expect(componentProblem({ ...full, extensions: ["health_check"] })).toContain("opamp");
    expect(distributionProblem("otelcol-k8s version 0.161.0\n", "otelcol-contrib")).toContain(
      "--distribution otelcol-k8s",
    );
    for (const name of ["otelcol-k8s", "acme"])
      expect(distributionProblem("otelcol-k8s version 1.0.0", name)).toBeUndefined();
  });

  it("that lacks the nop components gets a base configuration without a pipeline", () => {
    const lacks = [
      lacksNop("otelcol-k8s", undefined),
      lacksNop("acme", { ...full, receivers: [] }),
      lacksNop("acme", full),
    ];
    expect(lacks).toEqual([true, true, false]);
    const files = withoutIdlePipeline(
      hostFiles({ publicUrl: "https://a.test", transport: "http" }, LINUX_LAYOUT),
      LINUX_LAYOUT,
    );
    const [supervisor, base] = files.slice(0, 2).map(({ content }): unknown => parse(content));
    expect(supervisor).toMatchObject({ agent: { args: ["--feature-gates=service.AllowNoPipelines"] } });
    expect(base).toEqual({
      extensions: { health_check: { endpoint: "127.0.0.1:13133" } },
      service: { extensions: ["health_check"] },
    });
    expect(withoutIdlePipeline(files, LINUX_LAYOUT)).toEqual(files);
    for (const { body, hash } of BASE_CONFIGS) expect(createHash("sha256").update(body).digest("hex")).toBe(hash);
  });
});

describe("the copy of a configuration", () => {
  const facts = {
    server: "https://fleet.test",
    environment: { URL: "wss://fleet.test/v1/opamp", TOKEN: "myr_enroll_a" },
    args: [],
  };
  const reporting = (id: string, endpoint: string, token = "secret"): string => `extensions:
  pprof:
  ${id}:
    server:
      ws:
        endpoint: ${endpoint}
        headers:
          Authorization: Bearer ${token}
service:
  extensions: [pprof, ${id}]
`;

  it.each([
    ["opamp", "wss://fleet.test:443/v1/opamp", "secret"],
    ["opamp/watch", "${env:URL}", "secret"],
    ["opamp/watch", "wss://alias.test/v1/opamp", "${env:TOKEN}"],
    ["opamp", "${file:/etc/url}", "secret"],
  ])("omits the extension %s that reports to %s", (id, endpoint, token) => {
    expect(adoptedConfigs([reporting(id, endpoint, token)], facts)).toEqual({
      configs: ["extensions:\n  pprof:\nservice:\n  extensions: [pprof]\n"],
      removed: [id],
      renamed: [],
    });
  });

  it("keeps an extension that reports elsewhere, under an ID that the supervisor does not use", () => {
    const copyOf = (id: string): string[] => adoptedConfigs([reporting(id, "wss://other.test")], facts).configs;
    expect(copyOf("opamp")).toEqual([reporting("opamp/adopted", "wss://other.test")]);
    expect(copyOf("opamp/other")).toEqual([reporting("opamp/other", "wss://other.test")]);
  });

  it("keeps every other value as it is written", () => {
    const rest =
      'x: &x\n  mode: 0755\n  id: 12345678901234567890\n  on: yes\n  s: "1"\n  n: ~\n  v: ${env:V}\ny:\n  <<: *x\n';
    expect(adoptedConfigs([rest + reporting("opamp", "${env:URL}")], facts).configs[0]).toContain(rest);
    const untouched = ["a:   {b:  1}  # opamp\r\n", "not: [yaml"];
    expect(adoptedConfigs(untouched, facts).configs).toEqual(untouched);
  });

  it("enables only the last list of extensions, unless the collector appended them", () => {
    const texts = ["service: {extensions: [zpages]}\n", reporting("opamp", "${env:URL}")];
    expect(adoptedConfigs(texts, facts).configs[0]).toBe("service: {}\n");
    expect(
      adoptedConfigs(texts, { ...facts, args: ["--feature-gates=confmap.enableMergeAppendOption"] }).configs[0],
    ).toBe(texts[0]);
  });

  it.each([
    "extensions: ${file:more.yaml}\nservice: {extensions: [opamp]}",
    "x: &x {opamp: {token: secret}}\nextensions: {<<: *x}",
    "extensions: {opamp: {token: &t secret}}\nx: *t",
    "extensions: {opamp: {token: secret}",
  ])("fails for %j, and the error omits its values", (text) => {
    expect(() => adoptedConfigs([text], facts)).toThrow("extension");
    expect(() => adoptedConfigs([text], facts)).not.toThrow("secret");
  });
});

describe("the replaced units", () => {
  const unit = (name: string, more: Partial<UnitFacts> = {}): UnitFacts => ({
    name: `${name}.service`,
    loadState: "loaded",
    isActive: true,
    isEnabled: true,
    isLocal: false,
    isGuarded: false,
    ...more,
  });
  const absent = unit("otelcol-contrib", { loadState: "not-found", isActive: false });
  const stopped = { isActive: false, isEnabled: false };
  const entry = { name: "own.service", how: "guarded", wasEnabled: true, wasActive: true } as const;
  const plan = (facts: Partial<ReplacementFacts<UnitFacts>>) =>
    planReplacement({ adopt: true, named: undefined, packaged: absent, record: [], hasCollector: false, ...facts });

  it("are recorded with their current state, including the package's stopped unit", () => {
    expect(plan({ named: unit("own"), packaged: unit("otelcol-contrib", stopped) })).toMatchObject({
      source: { name: "own.service" },
      record: [entry, { name: "otelcol-contrib.service", how: "masked", wasEnabled: false, wasActive: false }],
      problems: [],
    });
    expect(plan({ packaged: unit("otelcol-contrib", { isLocal: true }) }).record).toMatchObject([{ how: "disabled" }]);
  });

  it("keep their first record when a killed run is repeated, and are left alone after a complete one", () => {
    const again = { record: [entry], hasCollector: true };
    expect(plan({ ...again, named: unit("own", stopped) })).toEqual({
      source: undefined,
      units: [unit("own", stopped)],
      record: [entry],
      problems: [],
    });
    expect(plan({ ...again, named: unit("own", { ...stopped, isGuarded: true }) })).toMatchObject({
      units: [],
      problems: [],
    });
  });

  it.each<[Partial<ReplacementFacts<UnitFacts>>, string]>([
    [{ adopt: false, packaged: unit("otelcol-contrib") }, "--adopt"],
    [{ named: unit("own"), packaged: unit("otelcol-contrib") }, "otelcol-contrib.service"],
    [{ named: unit("sshd"), hasCollector: true }, "unenroll"],
    [{ named: unit("opampsupervisor") }, "opampsupervisor.service"],
    [{ named: unit("own", { loadState: "masked" }) }, "masked"],
    [{ named: absent }, "otelcol-contrib.service"],
  ])("are refused with a message that names the problem (case %#)", (facts, named) =>
    expect(plan(facts).problems).toEqual([expect.stringContaining(named)]),
  );

  it("are inferred on a host that an earlier release adopted", () => {
    const traces = { packaged: "c.service", isMasked: true, hasRenamedConfig: false, dropIn: undefined };
    const dropIn = "# … keeps the account and environment of c.service.\n";
    expect(inferRecord(traces)).toEqual([]);
    expect(inferRecord({ ...traces, hasRenamedConfig: true })).toEqual([
      { ...entry, name: "c.service", how: "masked" },
    ]);
    expect(inferRecord({ ...traces, isMasked: false, dropIn })).toMatchObject([{ how: "disabled" }]);
  });

  it("can be passed as --adopt-unit in a copy of the user's command", () => {
    expect(
      adoptCommand(
        ["enroll", "--adopt", "--ca-file", "it's", "--adopt-unit", "old", "--json"],
        String.raw`a\x2d.service`,
      ),
    ).toBe(String.raw`myriarch-updater enroll --ca-file 'it'\''s' --json --adopt-unit 'a\x2d.service'`);
  });
});

it.each([
  ["/opt/otelcol/current/otelcol-contrib --config /etc/a.yaml", true],
  ["/usr/bin/otelcol-contrib --config=file:/opt/otelcol/versions/1/a.yaml", true],
  ["/opt/otelcol/otelcol-contrib --config /opt/otelcol/current.yaml", false],
])("the service %s would lose its files to the updater: %s", (command, isRefused) => {
  const problem = folderProblem("a.service", command.split(" "), ["/opt/otelcol/current", "/opt/otelcol/versions"]);
  expect(problem !== undefined).toBe(isRefused);
});
