import { expect, it } from "vitest";
import { parse } from "yaml";
import type { PlainMap } from "../gitops/parse/plain-json.ts";
import { configEffects } from "./config-effects.ts";
import { renamesOf } from "./renames.ts";

const BASE = `
receivers:
  otlp: {protocols: {grpc: {endpoint: "0.0.0.0:4317"}, http: }}
  filelog: {include: [/var/log/a.log, /var/log/b.log]}
processors:
  batch: {send_batch_size: 100}
  filter/errors: {logs: {log_record: [severity_number < 17]}}
  filter/rest: {logs: {log_record: [severity_number >= 17]}}
connectors: {forward: , routing: }
extensions:
  basicauth: {client_auth: {username: shop, password: hidden1}}
  headers_setter: {headers: [{key: X-Scope-OrgID, from_context: hidden2}]}
exporters:
  otlphttp/main:
    endpoint: https://backend.example/hidden3
    headers: {X-Scope-OrgID: hidden4, Authorization: "Bearer \${TOKEN}"}
    auth: {authenticator: basicauth}
  otlp/traces: {endpoint: "tempo:4317", auth: {authenticator: headers_setter}}
  kafka: {brokers: ["k1:9092", "k2:9092"], logs: {topic: hidden5}}
  file/unused: {path: /hidden6}
  debug:
service:
  extensions: [basicauth, headers_setter]
  pipelines:
    logs: {receivers: [otlp, filelog], processors: [batch], exporters: [otlphttp/main, kafka]}
    traces: {receivers: [otlp], exporters: [otlp/traces]}
`;
/** Pairs of a text and its replacement. */
type Edit = readonly string[];

function edited(edit: Edit): PlainMap {
  let text = BASE;
  for (let at = 0; at < edit.length; at += 2) {
    expect(text).toContain(edit[at]);
    text = text.replaceAll(edit[at] ?? "", () => edit[at + 1] ?? "");
  }
  return parse(text) as PlainMap;
}
const linesOf = (edit: Edit): string[] =>
  configEffects(edited([]), edited(edit)).map(({ code, message }) => `${code} ${message}`);
const pipeline = (text: string): Edit => ["    traces: {", `    ${text}\n    traces: {`];
const exporter = (text: string): Edit => ["  debug:", `  debug:\n  ${text}`];
const KAFKA = `{brokers: ["k2:9092", "k1:9092"], logs: {topic: hidden5}}`;

const HARMLESS: Record<string, Edit> = {
  "reordered lists": ["[otlp, filelog]", "[filelog, otlp]", "[otlphttp/main, kafka]", "[kafka, otlphttp/main]"],
  "reordered brokers": [`"k1:9092", "k2:9092"`, `"k2:9092", "k1:9092"`],
  "renamed types": ["otlphttp", "otlp_http", "otlp/traces", "otlp_grpc/traces", "filelog", "file_log"],
  "renamed components": [
    "/main",
    "/b",
    "basicauth",
    "basicauth/b",
    "otlp:",
    "otlp/in:",
    "[otlp,",
    "[otlp/in,",
    "[otlp]",
    "[otlp/in]",
  ],
  "a renamed pipeline": ["    logs: {rec", "    logs/all: {rec"],
  "header case and a list of headers": [
    '{X-Scope-OrgID: hidden4, Authorization: "Bearer ${TOKEN}"}',
    '[{name: x-scope-orgid, value: hidden4}, {name: authorization, value: "Bearer ${env:TOKEN}"}]',
  ],
  tuning: [
    "100",
    "200",
    "    auth:",
    "    timeout: 5s\n    compression: zstd\n    sending_queue: {queue_size: 9}\n    auth:",
  ],
  "unused components": ["/hidden6", '"${env:NEW}"'],
  "a spelled-out default": [
    "http: }",
    'http: {endpoint: "127.0.0.1:4318"}}',
    ".example/hidden3",
    ".example:443/hidden3/",
  ],
  "listening on more": ["http: }", 'http: {endpoint: ":4318"}}'],
  "nested keys": ["auth: {authenticator: basicauth}", "auth::authenticator: basicauth"],
  "the debug exporter": ["[otlp/traces]", "[otlp/traces, debug]"],
  "a variable with a default": ["100", '"${env:SIZE:-100}"'],
  "a split by receiver": [
    "[otlp, filelog]",
    "[otlp]",
    ...pipeline("logs/b: {receivers: [filelog], exporters: [otlphttp/main, kafka]}"),
  ],
  "a split by filter": [
    "[batch]",
    "[filter/errors]",
    ...pipeline("logs/b: {receivers: [otlp, filelog], processors: [filter/rest], exporters: [kafka]}"),
  ],
  "a split by routing": [
    ", kafka]",
    ", routing]",
    ...pipeline(
      "logs/a: {receivers: [routing], exporters: [kafka]}\n    logs/b: {receivers: [routing], exporters: [kafka]}",
    ),
  ],
  "a split receiver": [
    ", http: }}",
    "}}\n  otlp/http: {protocols: {http: }}",
    "[otlp,",
    "[otlp, otlp/http,",
    "[otlp]",
    "[otlp, otlp/http]",
  ],
  "a split exporter": [
    ...exporter(`kafka/b: ${KAFKA}`),
    "[otlp, filelog]",
    "[otlp]",
    ...pipeline("logs/b: {receivers: [filelog], exporters: [otlphttp/main, kafka/b]}"),
  ],
};

it.each(Object.entries(HARMLESS))("finds no effect in %s", (_name, edit) => {
  expect(linesOf(edit)).toEqual([]);
});

const EFFECTS: [Edit, ...string[]][] = [
  [["hidden4", "hidden7"], "tenant_changed otlphttp/main: header x-scope-orgid changes"],
  [["hidden4", "hidden7", "otlphttp/main", "otlp_http/b"], "tenant_changed otlp_http/b: header x-scope-orgid changes"],
  [["hidden2", "hidden7"], "tenant_changed otlp/traces: header x-scope-orgid changes"],
  [["hidden1", "hidden7"], "credentials_changed otlphttp/main: authenticator changes"],
  [
    ["{TOKEN}", "{NEW}"],
    "credentials_changed otlphttp/main: header authorization changes",
    "new_reference hosts need NEW",
  ],
  [["100", '"${file:/etc/size}"'], "new_reference hosts need the file /etc/size"],
  [["hidden3", "hidden7?key=hidden8"], "destination_changed otlphttp/main: endpoint changes"],
  [["hidden5", "hidden5, encoding: otlp_json"], "encoding_changed kafka: logs.encoding is set to otlp_json"],
  [["hidden5", "hidden7"], "destination_changed kafka: logs.topic changes"],
  [
    ["backend.example", "hidden7:hidden8@other.example:4318"],
    "destination_changed otlphttp/main: endpoint changes from backend.example to other.example:4318",
    "credentials_changed otlphttp/main: the login in endpoint is added",
  ],
  [["backend.example", "hidden7:12/hidden8@other.example"], "destination_changed otlphttp/main: endpoint changes"],
  [['"tempo:4317"', '"tempo:4317", tls: {insecure: true}'], "tls_disabled otlp/traces: TLS is turned off"],
  [
    ['"tempo:4317"', '"tempo:4317", tls: {cert_file: /hidden7}'],
    "credentials_changed otlp/traces: TLS certificate is added",
  ],
  [[", kafka]", "]"], "exporter_removed logs no longer go to kafka (k1:9092, k2:9092)"],
  [["exporters: [otlp", "exporters: [file/unused, otlp"], "exporter_added logs and traces now go to file/unused"],
  [["0.0.0.0", "localhost"], "receiver_narrowed receiver otlp: grpc listens on localhost:4317 instead of 0.0.0.0:4317"],
  [
    ['{endpoint: "0.0.0.0:4317"}', "{}"],
    "receiver_narrowed receiver otlp: grpc listens on localhost:4317 instead of 0.0.0.0:4317",
  ],
  [
    ["0.0.0.0:4317", "0.0.0.0:5317"],
    "receiver_narrowed receiver otlp: grpc listens on 0.0.0.0:5317 instead of 0.0.0.0:4317",
  ],
  [[", http: }", "}"], "receiver_narrowed receiver otlp: http no longer listens on localhost:4318"],
  [
    ["[otlp, filelog]", "[otlp]"],
    "receiver_removed receiver filelog no longer collects logs",
    "receiver_narrowed receiver filelog no longer reads file patterns /var/log/a.log, /var/log/b.log",
  ],
  [
    ["[otlp, filelog]", "[otlp]", ...pipeline("logs/b: {receivers: [filelog], exporters: [kafka]}")],
    "route_removed logs from filelog no longer reach otlphttp/main",
  ],
  [pipeline("logs/b: {receivers: [otlp], exporters: [kafka]}"), "pipeline_doubled logs from otlp reach kafka twice"],
  [
    [
      "[otlp/traces]",
      "[otlp/traces, forward]",
      ...pipeline("traces/b: {receivers: [forward], exporters: [otlp/traces]}"),
    ],
    "pipeline_doubled traces from otlp reach otlp/traces twice",
  ],
  [
    [...exporter(`kafka/b: ${KAFKA}`), ...pipeline("logs/b: {receivers: [otlp], exporters: [kafka/b]}")],
    "pipeline_doubled logs from otlp reach the destination of kafka and kafka/b twice",
  ],
];

it.each(EFFECTS.map(([edit, ...lines]) => ({ edit, lines })))(
  "names the effect without a value: $lines",
  ({ edit, lines }) => {
    expect(linesOf(edit)).toEqual(lines);
  },
);

it("accepts malformed configurations and cycles", () => {
  const cycle = edited(pipeline("logs/b: {receivers: [otlp, forward], exporters: [forward]}"));
  expect(configEffects(cycle, cycle)).toEqual([]);
  expect(configEffects({ service: { pipelines: { logs: 3 } } }, { exporters: [], service: null })).toEqual([]);
});

it("finds a renamed component if its source or destination stays", () => {
  const after = edited([
    "otlphttp/main",
    "otlp_http/b",
    "hidden4",
    "x",
    "otlp/traces",
    "otlp/b",
    "tempo",
    "y",
    "filelog",
    "file_log",
  ]);
  expect([...renamesOf(edited([]), after, "exporters")]).toEqual([["otlphttp/main", "otlp_http/b"]]);
  expect([...renamesOf(edited([]), after, "receivers")]).toEqual([["filelog", "file_log"]]);
});

it.each([
  [{ include: ["a", "b"], exclude: [] }, []],
  [{ include: ["b"], exclude: ["x"] }, ["receiver_narrowed"]],
  [{ include: ["a"], exclude: ["x", "y"] }, ["receiver_narrowed"]],
])("detects whether a receiver with %j may read fewer files", (settings, codes) => {
  const service = { pipelines: { logs: { receivers: ["file_log"], exporters: ["debug"] } } };
  const config = (file_log: PlainMap): PlainMap => ({ receivers: { file_log }, exporters: { debug: {} }, service });
  const effects = configEffects(config({ include: ["a"], exclude: ["x"] }), config(settings));
  expect(effects.map(({ code }) => code)).toEqual(codes);
});

it.each([
  ["/l/b.log", "/l/b*.log", true],
  ["/l/b*.log", "/l/*.log", true],
  ["/l/*/a.log", "/l/**/*.log", true],
  ["/l/**/a.log", "/l/**/*.log", true],
  ["/l/b*.log", "/l/b.log", false],
  ["/l/*.log", "/l/?.log", false],
  ["/l/**/a.log", "/l/*/a.log", false],
  ["/l/**/a.log", "/l/*/**/a.log", false],
  ["/l/{a,b}.log", "/l/a*.log", false],
])("decides whether the files of %s are still read with %s: %s", (before, after, isKept) => {
  const service = { pipelines: { logs: { receivers: ["file_log"], exporters: ["debug"] } } };
  const config = (it: string): PlainMap => ({ receivers: { file_log: { include: [it] } }, service });
  expect(configEffects(config(before), config(after)).length === 0).toBe(isKept);
});

function reading(text: string): PlainMap {
  const receivers = parse(`{${text}}`) as PlainMap;
  return { receivers, service: { pipelines: { logs: { receivers: Object.keys(receivers), exporters: ["debug"] } } } };
}
const jobs = (targets: Record<string, string>): string =>
  `prometheus: {config: {scrape_configs: [${Object.entries(targets)
    .map(([job, all]) => `{job_name: ${job}, static_configs: [{targets: [${all}]}]}`)
    .join()}]}}`;

it.each([
  [jobs({ web: "h:1", db: "h:1" }), jobs({ web: "h:1" }), [/job db$/, /h:1.*db/]],
  [jobs({ web: "h:1, h:2" }), jobs({ web: "h:1, h:3" }), [/target h:2.*web/]],
  [jobs({ web: "localhost:1" }), jobs({ db: "h:2", web: "127.0.0.1:1" }), []],
  ["journald: {units: [web, ssh]}", "journald: {units: [web.service, sshd]}", [/unit ssh$/]],
  ["journald: {units: [a, b, c, d, e, f]}", "journald: {units: [f]}", [/a, b, c, d$/, / e$/]],
  ["journald: {units: [ssh]}", "journald: {}", []],
  ["journald: {}", "journald: {units: [ssh]}", [/only unit ssh$/]],
  ["journald: {units: [a, b]}", "journald: {units: [a]}, journald/b: {units: [b]}", []],
  ["kafka: {topic: a, traces: {topic: b}}", "kafka: {logs: {topics: [a]}}", []],
  ["kafka: {logs: {topics: [a, b]}}", "kafka: {logs: {topics: [a]}}", [/topic b$/]],
  ["hostmetrics: {scrapers: {cpu: , disk: }}", "host_metrics: {scrapers: {cpu: }}", [/scraper disk$/]],
  ["filelog: {include: [/a/*]}", "filelog: {include: [/a/*], exclude: [/a/b]}", [/\/a\/b$/]],
  ["own: {endpoints: ['https://u:hidden@h/hidden?hidden', 'u:hidden@tcp(h)/']}", "own: {endpoint: i}", [/ h\/…, …$/]],
  ["own: {topic: 'amqp://u:hidden@h'}", "own: {topic: b}", [/topic amqp/]],
])("names the sources that are lost from %s to %s", (before, after, patterns) => {
  const effects = configEffects(reading(before), reading(after));
  const lost = effects.flatMap(({ code, message }) => (code === "receiver_narrowed" ? message : []));
  expect(lost).toEqual(patterns.map((it) => expect.stringMatching(it)));
  expect(JSON.stringify(effects)).not.toContain("hidden");
});
