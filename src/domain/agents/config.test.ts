import fc from "fast-check";
import { describe, expect, it } from "vitest";
import { parse } from "yaml";
import { compareConfig } from "./config-compare.ts";
import { availableNames, needsOf } from "./config-needs.ts";
import { configState, UNANSWERED_MS, type ConfigFacts } from "./config-state.ts";
import { QUIET, worthARow } from "./connection-history.ts";
import { evaluateHealth, pipelinesOf } from "./evaluate-health.ts";
import { MASK } from "../secrets/spans.ts";
import { maskFiles } from "./mask-report.ts";
import { redactConfig } from "./redact-config.ts";

type Config = Record<string, unknown>;

const SENT = `
receivers: {otlp: {protocols: {grpc: null, http: {endpoint: "0.0.0.0:4318"}}}}
processors: {batch: {timeout: 90s}}
exporters:
  debug: {verbosity: detailed}
  otlphttp:
    endpoint: "https://\${env:USER}:\${env:PASS}@backend.example.com"
    headers: {Authorization: "Bearer \${env:TOKEN}", x-scope: ours}
extensions: {health_check: {}}
service:
  extensions: [health_check]
  pipelines: {traces: {receivers: [otlp], processors: [batch], exporters: [debug, otlphttp]}}
`;
const EFFECTIVE = `
receivers: {otlp: {protocols: {grpc: {endpoint: "localhost:4317", keepalive: null}, http: {endpoint: "0.0.0.0:4318"}}}}
processors: {batch: {timeout: 1m30s, send_batch_size: 8192}}
exporters:
  debug: {verbosity: Detailed, sampling_initial: 2}
  otlphttp:
    endpoint: "https://u:planted-pass@backend.example.com"
    headers: [{name: Authorization, value: "Bearer planted-token"}, {name: X-Scope, value: "[REDACTED]"}]
    timeout: 30s
extensions:
  health_check: {endpoint: "localhost:13133"}
  opamp: {ppid: 4711, server: {ws: {endpoint: "ws://127.0.0.1:36121/v1/opamp", headers: []}}}
service:
  extensions: [health_check, opamp]
  telemetry: {resource: {host.name: web-01}, logs: {level: info}}
  pipelines: {traces: {receivers: [otlp], processors: [batch], exporters: [debug, otlphttp]}}
`;

describe("drift", () => {
  const paths = (sent: string, effective: string) =>
    compareConfig(parse(sent), parse(effective)).differences.map(({ path }) => path);

  it("ignores values that a collector adds, rewrites, expands or hides", () => {
    expect(paths(SENT, EFFECTIVE)).toEqual([]);
  });
  it("the projection is what was sent when nothing differs", () => {
    expect(compareConfig(parse(SENT), parse(EFFECTIVE)).projection).toEqual(parse(SENT));
  });
  it("a configuration that runs exactly as sent never drifts", () => {
    fc.assert(
      fc.property(fc.jsonValue(), (value) => {
        expect(compareConfig({ exporters: { a: value } }, { exporters: { a: value } }).differences).toEqual([]);
      }),
    );
  });
  it("keys such as __proto__ are treated as ordinary keys", () => {
    const hostile: unknown = JSON.parse('{"__proto__": {"polluted": 1}, "constructor": {"x": 1}}');
    expect(compareConfig(hostile, hostile).differences).toEqual([]);
    expect(redactConfig(hostile)).toEqual(hostile);
    expect(maskFiles([{ name: "", data: hostile as Config }], [hostile])[0]?.data).toEqual(hostile);
    expect(({} as Record<string, unknown>)["polluted"]).toBeUndefined();
  });
});

describe("a redacted effective configuration", () => {
  const shown = (effective: string, ...sent: string[]): string => {
    const written = sent.map((text) => parse(text) as unknown);
    return JSON.stringify(redactConfig(maskFiles([{ name: "", data: parse(effective) as Config }], written)[0]?.data));
  };
  const shownAsSent = (text: string): string => shown(text, text);

  it("shows the original expression instead of its expanded value, whatever its type", () => {
    const text = shown(EFFECTIVE, SENT);
    expect(text).not.toContain("planted");
    expect(text).toContain("https://${env:USER}:${env:PASS}@backend.example.com");
    expect(text).toContain('{"name":"Authorization","value":"Bearer ${env:TOKEN}"}');
    expect(text).toContain("0.0.0.0:4318");
  });
  it.each([
    ["a token", "exporters: {x: {token: planted}}"],
    ["a password in a list", "x: {passwords: [planted]}"],
    ["an API key", "x: {api_key: planted, apiKey: planted}"],
    ["a header in a map", "headers: {authorization: planted}"],
    ["a header in a list", "headers: [{name: authorization, value: planted}]"],
    ["a header in a list of keys", "headers: [{key: X-Auth-Token, value: planted}]"],
    ["a header of any name in a map", "exporters: {x: {headers: {x-honeycomb-team: planted}}}"],
    ["a header of several values", "headers: {x-team: [planted, planted]}"],
    ["a header of any name in a list", "headers: [{name: x-honeycomb-team, value: planted}]"],
    [
      "a header that an extension sets",
      "extensions: {headers_setter: {headers: [{key: X-Team, default_value: planted}]}}",
    ],
    ["credentials in a URL", "endpoint: https://u:planted@h/p"],
    ["a token in a query", "endpoint: https://h/p?access_token=planted&x=1"],
    ["a bearer in any text", 'x: "send Bearer planted-abc now"'],
    ["everything under a secret key", "secret: {a: {b: [planted]}}"],
    ["a deeply nested credential", "receivers: {sql: {datasource: {credentials: {user: planted}}}}"],
  ])("masks %s whether or not it was sent", (_, effective) => {
    for (const text of [shown(effective), shownAsSent(effective)]) {
      expect(text).not.toContain("planted");
      expect(text).toContain(MASK);
    }
  });
  it("shows a secret's variable name, but not its default value", () => {
    const sent = "exporters: {x: {token: '${env:TOKEN:-planted}', endpoint: '${env:HOST:-localhost}'}}";
    const text = shown("exporters: {x: {token: planted, endpoint: localhost}}", sent);
    expect(text).not.toContain("planted");
    expect(text).toContain(`\${env:TOKEN:-${MASK}}`);
    expect(text).toContain("${env:HOST:-localhost}");
  });
  it("does not mask what only sounds like a secret", () => {
    const plain =
      "extensions: {bearertokenauth: {scheme: Bearer, filename: /etc/token}}\ntoken_file: /etc/t\nmax: 5\ncors: {allowed_headers: [X-Team]}";
    expect(shownAsSent(plain)).not.toContain(MASK);
  });
  it("masks an expression's expanded value everywhere else", () => {
    const text = shown("a: planted-secret\nb: {c: 'x planted-secret y'}", 'a: "${env:S}"');
    expect(text).not.toContain("planted-secret");
    expect(text).toContain("${env:S}");
  });
  it("masks a section that contained an expression if its shape differs from the one sent", () => {
    expect(shown("a: [planted, planted]", 'a: ["${env:S}"]')).not.toContain("planted");
    expect(shown("a: planted", 'a: {b: "${env:S}"}')).not.toContain("planted");
  });
  it("masks values that were expanded from an older configuration too", () => {
    expect(shown("x: planted", "x: fixed", 'x: "${env:S}"')).not.toContain("planted");
  });
});

describe("what a configuration needs", () => {
  it("includes the type of every defined component, and the pipelines", () => {
    const needs = needsOf(
      parse(
        "receivers: {otlp/a: {}, otlp/b: {}}\nexporters: {otlphttp: {}}\nservice: {pipelines: {traces: {}, logs/2: {}}}",
      ),
    );
    expect(needs).toEqual({ components: ["exporters/otlphttp", "receivers/otlp"], pipelines: ["logs/2", "traces"] });
    expect(needsOf(null)).toEqual({ components: [], pipelines: [] });
    expect(needsOf([1])).toEqual({ components: [], pipelines: [] });
  });
  it("a build's names are kept in one spelling, renamed components under both names", () => {
    expect(availableNames(new Map([["exporters", ["otlp_http", "otlp_grpc"]]]))).toEqual([
      "exporters/otlp",
      "exporters/otlpgrpc",
      "exporters/otlphttp",
    ]);
    expect(availableNames(new Map([["exporters", ["otlp"]]]))).toContain("exporters/otlpgrpc");
    expect(availableNames(new Map([["receivers", ["otlp"]]]))).toEqual(["receivers/otlp"]);
  });
});

describe("collector health", () => {
  const facts = {
    healthy: true,
    pipelines: ["traces"],
    expected: ["traces"],
    version: "1.0.0",
    wantedVersion: "1.0.0",
  };
  it.each([
    ["a healthy collector with the desired version and pipelines", {}, true],
    ["an unhealthy collector", { healthy: false }, false],
    ["another version", { version: "0.9.0" }, false],
    ["any version when none is desired", { version: "0.9.0", wantedVersion: null }, true],
    ["a report without pipelines", { pipelines: [] }, false],
    ["a pipeline that does not run", { expected: ["traces", "logs"] }, false],
    ["one more pipeline than it should run", { pipelines: ["logs", "traces"] }, true],
    ["unknown pipelines", { pipelines: null, expected: null }, true],
    ["a collector with its own configuration", { expected: null }, true],
  ])("is evaluated for %s", (_, change, ok) => {
    expect(evaluateHealth({ ...facts, ...change }).ok).toBe(ok);
  });
  it("pipelines are read from the names of the health report", () => {
    expect(pipelinesOf(["extensions", "pipeline:traces", "pipeline:logs/2"])).toEqual(["logs/2", "traces"]);
  });
});

describe("the state of a configuration", () => {
  const facts: ConfigFacts = {
    receivedHash: "b",
    status: 1,
    error: "",
    sentHash: "b",
    sentAtMs: 0,
    sentBy: "offer",
    failedHash: null,
    failedError: "",
    effectiveOf: null,
    missing: null,
  };
  const late = UNANSWERED_MS;
  it.each([
    ["none", { receivedHash: null, sentHash: null, status: 0 }, 0, "none"],
    ["sent and not answered", { receivedHash: "a" }, 1_000, "sent"],
    ["never answered", { receivedHash: "a" }, late, "unanswered"],
    ["never answered, but it runs", { receivedHash: "a", effectiveOf: "b" }, late, "applied"],
    ["applying", { status: 2 }, 0, "applying"],
    ["applied", {}, 0, "applied"],
    ["failed", { status: 3, error: "exit code 1", failedHash: "b", failedError: "exit code 1" }, 0, "failed"],
    ["reverted by the agent", { receivedHash: "a", failedHash: "b", failedError: "no" }, 0, "returned"],
    [
      "reverted by the server",
      { receivedHash: "a", sentHash: "a", sentBy: "take_back", failedHash: "b" },
      0,
      "returned",
    ],
    ["good again after an older failure", { failedHash: "x" }, 0, "applied"],
    ["received with an unknown status", { status: 9 }, 0, "sent"],
    ["incompatible with the build", { missing: ["receivers/kafka"] }, 0, "incompatible"],
  ] as const)("is derived for the case: %s", (_, change, nowMs, state) => {
    expect(configState({ ...facts, ...change }, nowMs).state).toBe(state);
  });
  it("says who reverted it and why", () => {
    const returned = { ...facts, receivedHash: "a", failedHash: "b", failedError: "no such exporter" };
    expect(configState(returned, 0)).toMatchObject({ by: "agent", text: expect.stringContaining("no such exporter") });
  });
});

describe("connection history", () => {
  const at = (ms: number, event: "connected" | "disconnected") => ({ at: new Date(ms), event, detail: "x" });
  const names = (rows: { event: string }[]) => rows.map(({ event }) => event);
  it("records only net changes", () => {
    expect(names(worthARow([at(0, "connected")], QUIET).rows)).toEqual(["connected"]);
    expect(names(worthARow([at(0, "disconnected"), at(1, "connected")], QUIET).rows)).toEqual([]);
    expect(names(worthARow([at(0, "disconnected"), at(1, "connected"), at(2, "disconnected")], QUIET).rows)).toEqual([
      "disconnected",
    ]);
  });
  it("records a flapping agent once, until it is stable again", () => {
    let state = QUIET;
    const rows: string[] = [];
    for (let i = 0; i < 40; i++) {
      const { rows: more, after } = worthARow([at(i * 1_000, i % 2 === 0 ? "connected" : "disconnected")], state);
      rows.push(...names(more));
      state = after;
    }
    expect(rows.filter((event) => event === "flapping")).toHaveLength(1);
    expect(rows).toHaveLength(7);
    expect(names(worthARow([at(200_000, "connected")], state).rows)).toEqual(["connected"]);
  });
});
