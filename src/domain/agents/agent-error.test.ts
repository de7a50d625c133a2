import { describe, expect, it } from "vitest";
import { agentErrorText, collectorErrorText, RETRY_FOR_CAUSE, SEE_HOST_LOG } from "./agent-error.ts";
import { MASK } from "../secrets/spans.ts";
import { redactLogText } from "../secrets/logs.ts";

const EXITED = "Agent exited unexpectedly with exit code 1 while applying configuration";
const withTail = (...lines: string[]): string => agentErrorText(`${EXITED}\nCollector log tail:\n${lines.join("\n")}`);
/** The two lines that a collector prints for a fatal error. */
const fatal = (error: string): string[] => [`Error: ${error}`, `2026/12/25 20:07:10 ${error}`];
const INFO = '{"level":"info","msg":"Logs","body":"planted"}';
const BIND = 'failed to start "otlp" receiver: listen tcp 0.0.0.0:443: bind: permission denied';

describe("an agent's error", () => {
  it.each([
    ["after more log than is read", [...Array.from({ length: 5_000 }, () => INFO), ...fatal(BIND)], BIND],
    ["when the tail begins inside the first copy", ["n denied", `2026/12/25 20:07:10 ${BIND}`], BIND],
    ["when the second copy has no date", [`Error: ${BIND}`, BIND], BIND],
    ["with records between its lines", ["Error: cannot start:", INFO, BIND, INFO], `cannot start: ${BIND}`],
    ["before later records", [`Error: ${BIND}`, INFO], BIND],
    [
      "in an error record",
      [JSON.stringify({ level: "error", msg: "Failed", error: BIND, body: "planted" }), INFO],
      `Failed: ${BIND}`,
    ],
    ["in a panic", [INFO, "panic: nil map", "", "goroutine 1 [running]:", "main.planted()"], "panic: nil map"],
    [
      "over several lines",
      fatal(
        `decoding failed due to the following error(s):\n'exporters' error reading configuration for "otlphttp": decoding failed due to the following error(s):\n'' decoding failed due to the following error(s):\n'timeout' time: invalid duration\n'compression' unsupported compression type "planted"`,
      ),
      `'exporters' error reading configuration for "otlphttp": 'timeout' time: invalid duration 'compression' unsupported compression type "${MASK}"`,
    ],
    [
      "before the list of all components",
      fatal(`'exporters' unknown type: "kafka" for id: "kafka/2" (valid values: [${"otlp_grpc ".repeat(300)}nop])`),
      `'exporters' unknown type: "kafka" for id: "kafka/2"`,
    ],
  ])("has the cause from a log tail: %s", (_, lines, cause) => {
    expect(withTail(...lines)).toBe(`${EXITED}: ${cause}`);
  });

  it("has the redacted cause from the supervisor's own validation", () => {
    const failed = "configuration validation failed: config validation failed: exit status 1";
    const output = fatal('unsupported compression type "planted"').join("\n");
    expect(agentErrorText(`${failed}, output: ${output}`)).toBe(`${failed}: unsupported compression type "${MASK}"`);
  });

  it("says how to get a cause that the supervisor lost", () => {
    expect(agentErrorText(EXITED)).toBe(`${EXITED}; ${SEE_HOST_LOG}; ${RETRY_FOR_CAUSE}`);
  });

  it.each([
    EXITED,
    "Agent process PID=7 exited unexpectedly, exit code=1. Will restart in a bit...",
    "Config apply timeout exceeded",
    `${EXITED}\nCollector log tail:\n${INFO}\n{"level":"error","msg":"planted`,
  ])("says where to look when it has no cause: %s", (said) => {
    expect(agentErrorText(said)).toContain(SEE_HOST_LOG);
    expect(agentErrorText(said)).not.toContain("planted");
  });

  it("has only its credentials masked if it is not a supervisor's message", () => {
    expect(agentErrorText("")).toBe("");
    expect(agentErrorText('no "x" at https://u:p@a.test')).toBe(`no "x" at https://${MASK}@a.test`);
  });

  it.each([
    'Post "https://a.test/planted/v1/logs": connection refused',
    "request to https://a.test/planted/v1/logs?x=planted: connection refused",
    "tenant 7c9e6679-7425-40de-planted0: connection refused",
  ])("of a collector's component keeps only the cause: %s", (said) => {
    expect(collectorErrorText(said)).toMatch(/: connection refused$/);
    expect(collectorErrorText(said)).not.toMatch(/planted|7c9e/);
  });

  it("is bounded, and keeps both ends of a long cause", () => {
    const text = withTail(...fatal(`first ${"failed again: ".repeat(100)}last`));
    expect(text).toMatch(/: first .* last$/);
    expect(text.length).toBeLessThan(850);
    expect(withTail(`Error: ${"x ".repeat(990)}https://user:planted${"a".repeat(50)}@a.test`)).not.toContain("planted");
  });
});

describe("a redacted log text", () => {
  it.each([
    'unsupported compression type "planted"',
    "got unconvertible type 'string', value: 'planted'",
    "cannot unmarshal !!str `planted` into int",
    String.raw`parse "a\"planted": bad`,
    'unclosed "a planted',
    "dial postgres://user:planted@db/x failed",
    "dial user:planted@tcp(db:3306)/x failed",
    "dial user:p@planted@tcp(db:3306)/x failed",
    "connect host=db password=planted sslmode=on",
    "bad api_key: planted",
    "Authorization: Bearer planted",
    "GET https://a.test/?token=planted",
    "lookup tcp/planted2planted2: unknown port",
    "open /nope/Xk9planted: no such file",
    "key ghp_16C7e42F292c6912E7710c838planted",
    "key plantedplantedplantedplanted refused",
    "-----BEGIN PRIVATE KEY-----\nplanted\n-----END PRIVATE KEY-----",
  ])("hides the secret in: %s", (text) => {
    expect(redactLogText(text)).not.toContain("planted");
    expect(redactLogText(text)).toContain(MASK);
  });

  it.each([
    "listen tcp 127.0.0.1:4317: bind: address already in use",
    "listen tcp [::1]:443: bind: permission denied",
    "invalid configuration: exporters::otlphttp: at least one endpoint must be specified",
    "extensions::bearertokenauth: no bearer given",
    "processors::k8sattributes: can't load the in-cluster configuration, KUBERNETES_SERVICE_HOST isn't set",
    'failed to create "otlp_http/2" exporter for data type "logs": endpoint must be a valid URL',
    "failed to load CA CertPool File: open /etc/otelcol-contrib/ca.pem: no such file or directory",
    "'service.pipelines[metrics].receivers' source data must be an array or slice, got string",
    "'' has invalid keys: send_batch_max_sise",
    "tls: x509: certificate signed by unknown authority",
  ])("is unchanged if it has no secret: %s", (text) => {
    expect(redactLogText(text)).toBe(text);
  });

  it("has no control characters", () => {
    expect(redactLogText("a\u001B[2J\0b\u202Ec")).not.toMatch(/[\p{Cc}\p{Cf}]/u);
  });
});
