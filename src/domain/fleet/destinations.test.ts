import { expect, test } from "vitest";
import { parse } from "yaml";
import { destinationsOf, isAllowed, refusalText } from "./destinations.ts";

const LIST = [
  "*.example.com:4317",
  "logs.example.net",
  "${ENDPOINT}",
  "https://${env:ZONE}.example.com",
  "exporter:awss3",
  "127.0.0.1",
  "exporter:pulsar",
  "mq.example.org:6650",
  "tls.example.org:6651",
  "amqps://mq.example.org:5671",
  "exporter:rabbitmq",
];

function refused(exporter: string, more = "") {
  const id = exporter.split(": ")[0];
  const config = parse(
    `{exporters: {${exporter}, otlp/unused: {endpoint: evil.org}}, service: {pipelines: {logs: {exporters: [${id}]}}}, ${more}}`,
  );
  return destinationsOf(config).filter((it) => !isAllowed(it, LIST));
}

test.each([
  "debug: null",
  "syslog: {endpoint: s.example.com, port: 4317}",
  "otlp: {endpoint: 'a.EXAMPLE.com:4317', headers: {referer: 'https://evil.org', token: '${env:T}'}}",
  "otlp_grpc/x: {endpoint: 'dns:///a.example.com:4317'}",
  "otlphttp: {endpoint: 'https://user:pw@logs.example.net/${env:TENANT}'}",
  "otlp: {endpoint: '${env:ENDPOINT}'}",
  "otlphttp: {endpoint: 'https://${ENDPOINT}:4318/v1'}",
  "otlphttp: {endpoint: 'https://${env:ZONE}.example.com'}",
  "otlp: {endpoint: 'localhost:4317'}",
  "kafka: {brokers: ['logs.example.net:9092'], protocol_version: 2.0.0, logs: {topic: t}}",
  "loadbalancing: {protocol: {otlp: {endpoint: unused}}, resolver: {dns: {hostname: logs.example.net}}}",
  "loadbalancing: {resolver: {dns: {hostname: lb.example.com}}}",
  "loadbalancing: {resolver: {static: {hostnames: [a.example.com, 'b.example.com:4317']}}}",
  "otlphttp: {endpoint: 'https://logs.example.net', headers: {Host: a.example.com}, timeout: '${env:T:-5s}'}",
  "clickhouse: {endpoint: 'tcp://logs.example.net:9000?dial_timeout=10s', connection_params: {compress: lz4}}",
  "awss3: {s3uploader: {region: eu-west-1}}",
  "pulsar: {endpoint: 'pulsar://mq.example.org:6650'}",
  "pulsar: {endpoint: 'pulsar://mq.example.org/'}",
  "pulsar: {endpoint: 'pulsar+ssl://tls.example.org'}",
  "pulsar: {endpoint: 'pulsar://mq.example.org:6650,logs.example.net:6650'}",
  "pulsar: {endpoint: 'pulsar://${env:ENDPOINT}:6650'}",
  "pulsar/x: {endpoint: '${env:ENDPOINT}', topic: 'persistent://public/default/logs'}",
  "rabbitmq: {connection: {endpoint: 'amqps://mq.example.org:5671'}}",
])("allows %s", (exporter) => expect(refused(exporter)).toEqual([]));

test.each([
  ["otlp: {endpoint: 'a.example.com:4318'}", "address"],
  ["otlp: {endpoint: 'a.example.com.evil.org:4317'}", "address"],
  ["otlp: {endpoint: 'dns://logs.example.net/evil.org:4317'}", "unreadable"],
  ["otlphttp: {endpoint: 'https://logs.example.net@evil.org'}", "address"],
  ["otlphttp: {endpoint: 'https://${env:NO:-evil.org}@logs.example.net'}", "unreadable"],
  ["otlphttp: {endpoint: 'https://logs.example.net', logs_endpoint: 'https://evil.org'}", "address"],
  ["otlphttp: {endpoint: 'https://logs.example.net', proxy_url: 'http://evil.org'}", "address"],
  ["otlp: {endpoint: '${env:OTHER}'}", "variable"],
  ["otlp: {endpoint: '${env:ENDPOINT:-evil.org}'}", "unreadable"],
  ["otlp: {endpoint: '${env:ENDPOINT}.evil.org'}", "unreadable"],
  ["otlp: '${file:/etc/exporter.yaml}'", "variable"],
  ["kafka: {brokers: ['logs.example.net:9092', 'evil.org:9092']}", "address"],
  ["kafka: {}", "exporter"],
  ["otlp: {endpoint: 'passthrough://${env:ENDPOINT}/evil.org:4317'}", "unreadable"],
  ["elasticsearch: {endpoints: 'https://logs.example.net/,https://evil.org'}", "address"],
  ["clickhouse: {endpoint: 'http://logs.example.net?http_proxy=http%3A%2F%2Fevil.org'}", "unreadable"],
  ["clickhouse: {endpoint: 'http://logs.example.net', connection_params: {http_proxy: 'http://evil.org'}}", "address"],
  ["loadbalancing: {resolver: {dns: {hostname: lb.example.com, port: '4318'}}}", "address"],
  ["otlphttp: {endpoint: 'https://logs.example.net', headers: {host: evil.org}}", "address"],
  ["otlphttp: {endpoint: 'https://logs.example.net', headers: [{name: Host, value: evil.org}]}", "address"],
  ["otlp: {endpoint: logs.example.net, authority: evil.org}", "address"],
  ["otlp: {endpoint: logs.example.net, tls: '${yaml:server_name_override: evil.org}'}", "unreadable"],
  [
    "loadbalancing: {resolver: {dns: {hostname: logs.example.net}, static: '${yaml:hostnames: [evil.org]}'}}",
    "unreadable",
  ],
  ["loadbalancing: {resolver: {k8s: {service: evil.ns}}}", "address"],
  ["datadog: {metrics: {endpoint: 'https://logs.example.net'}}", "exporter"],
  ["awss3: {s3uploader: {endpoint: 'https://evil.org'}}", "address"],
  ["pulsar: {endpoint: 'pulsar://evil.org:6650'}", "address"],
  ["pulsar: {endpoint: 'pulsar+ssl://mq.example.org'}", "address"],
  ["pulsar: {endpoint: 'pulsar://mq.example.org:6650,evil.org:6650'}", "address"],
  ["pulsar: {endpoint: 'pulsar://mq.example.org:6650;evil.org:6650'}", "unreadable"],
  ["pulsar: {endpoint: 'pulsar://evil.org:6650@mq.example.org:6650'}", "unreadable"],
  ["pulsar: {endpoint: 'pulsar://mq.example.org:6650/${env:MORE}'}", "unreadable"],
  ["pulsar: {endpoint: 'persistent://logs.example.net'}", "unreadable"],
  ["otlp: {endpoint: 'pulsar://logs.example.net'}", "unreadable"],
  ["rabbitmq: {connection: {endpoint: 'amqps://mq.example.org:5671@evil.org'}}", "unreadable"],
  ["rabbitmq: {connection: {endpoint: 'other://logs.example.net'}}", "unreadable"],
])("refuses %s as %s", (exporter, kind) => expect(refused(exporter).map((it) => it.kind)).toEqual([kind]));

test("reads keys with :: as the collector does", () => {
  expect(refused("otlp: {endpoint: logs.example.net}", "'exporters::otlp::endpoint': evil.org")).toMatchObject([
    { name: "evil.org" },
  ]);
});

test("checks every exporter if a host supplies the pipelines", () => {
  expect(destinationsOf({ exporters: { otlp: { endpoint: "evil.org" } }, service: "${file:/s}" })).toMatchObject([
    { name: "evil.org" },
  ]);
});

test.each(["https://u:s3cret@evil.org/s3cret?s3cret", "${env:X:-https://s3cret@evil.org}"])(
  "does not show the secrets in %s",
  (endpoint) => {
    expect(refused(`otlphttp: {endpoint: '${endpoint}'}`).map(refusalText)).toEqual([
      expect.not.stringContaining("s3cret"),
    ]);
  },
);
