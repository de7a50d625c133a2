import { describe, expect, test } from "vitest";
import { maskFiles } from "../agents/mask-report.ts";
import { findSecrets } from "../import/secrets.ts";
import { describeGroups } from "./build-report.ts";
import type { Group } from "./compare-groups.ts";
import { canonicalJson, parseCanonical } from "./reported-config.ts";
import { resolvedValues, varyingOf } from "./resolved-values.ts";

type Config = Record<string, unknown>;
type Reported = { dump?: Config; raw?: Config; version?: string };

function group(id: string, hosts: number, { dump, raw, version = "0.161.0" }: Reported = {}): Group {
  const files = [
    ...((dump ?? raw) ? [{ name: "", data: dump ?? raw }] : []),
    ...(raw ? [{ name: "raw", data: raw }] : []),
  ];
  const examples = Array.from({ length: Math.min(5, hosts) }, (_, n) => ({ uid: "", hostName: `${id}-${n + 1}` }));
  return { id, hosts, serviceName: "otelcol-contrib", version, unhealthy: 0, examples, files: maskFiles(files) };
}
const report = (...groups: Group[]) => describeGroups(groups, "0.161.0");
const exporting = (endpoint: string, more: Config = {}): Config => ({
  exporters: { otlp_http: { endpoint, ...more } },
});
const ENDPOINT = "exporters.otlp_http.endpoint";

describe("outliers", () => {
  test("each group is compared with the most similar larger one, and a small near copy is an outlier", () => {
    expect(
      report(
        group("silent", 90),
        group("web", 50, { dump: exporting("a", { timeout: "1s" }) }),
        group("db", 20, { dump: exporting("b", { timeout: "2s" }) }),
        group("typo", 1, { dump: exporting("b", { timeout: "22s" }) }),
      ),
    ).toMatchObject([
      { hasConfiguration: false, comparison: null, findings: [] },
      { comparison: null, isOutlier: false, findings: [{ code: "unused_component", path: "exporters.otlp_http" }] },
      { comparison: { group: "web", count: 2 }, isOutlier: false },
      { comparison: { group: "db", differences: [{ here: "22s", there: "2s" }] }, isOutlier: true },
    ]);
  });

  test.each([
    [3, 1, true],
    [2, 1, true],
    [1, 1, false],
    [5, 2, false],
    [6, 2, true],
  ])("beside %i peers, a group of %i with another endpoint is an outlier: %s", (peers, hosts, isOutlier) => {
    expect(
      report(group("web", peers, { raw: exporting("a") }), group("odd", hosts, { raw: exporting("b") })),
    ).toMatchObject([{ isOutlier: false }, { isOutlier, outlierPaths: isOutlier ? [ENDPOINT] : [] }]);
  });

  test("the odd setting is found although each host also has a value of its own", () => {
    const groups = ["b", "a", "a", "a"].map((endpoint, n) =>
      group(`r${n}`, 1, { raw: exporting(endpoint, { rack: n }) }),
    );
    expect(report(...groups).map(({ outlierPaths }) => outlierPaths)).toEqual([[ENDPOINT], [], [], []]);
  });

  test("another version makes an outlier, and another snippet does not", () => {
    const dump = (opamp: Config) => ({ ...exporting("a"), extensions: { "opamp/myriarch": opamp } });
    expect(
      report(
        group("web", 9, { dump: dump({}) }),
        group("old", 1, { dump: dump({}), version: "0.150.0" }),
        group("new", 1, { raw: dump({ reports_raw_config: true }) }),
      ).map(({ outlierPaths }) => outlierPaths),
    ).toEqual([[], ["build"], []]);
  });
});

describe("differences", () => {
  const between = (there: Reported, here: Reported) => report(group("a", 9, there), group("b", 1, here))[1];

  test("a reference and the value that a lossy report shows for it may be equal", () => {
    expect(between({ raw: exporting("${env:URL}"), dump: exporting("a") }, { dump: exporting("a") })).toMatchObject({
      isOutlier: false,
      comparison: { count: 0, uncertain: 1 },
    });
  });

  test("in a file, an empty block is on", () => {
    const raw = (protocols: Config) => ({ receivers: { otlp: { protocols } } });
    expect(
      between({ raw: raw({ grpc: {} }) }, { raw: raw({ grpc: null, http: null }) })?.comparison?.differences,
    ).toEqual([{ path: "receivers.otlp.protocols.http", here: "{}", there: null }]);
  });

  test("two long values are cut around the place where they differ", () => {
    const raw = (last: string) => ({
      processors: { filter: { logs: [...Array<string>(30).fill("a condition"), last] } },
    });
    expect(between({ raw: raw("kept") }, { raw: raw("dropped") })?.comparison?.differences).toMatchObject([
      { here: expect.stringContaining("dropped") as string, there: expect.stringContaining("kept") as string },
    ]);
  });
});

describe("unseen settings", () => {
  const extensions = { "opamp/myriarch": { server: { ws: { headers: { Authorization: "[REDACTED]" } } } } };

  test("of a lossy report are its entries without content and its masked values, whatever the component", () => {
    const headers = [{ name: "tenant", value: "[REDACTED]" }];
    const processors = { anything: { rules: [{ and: { rules: [], limit: 0 } }], replacement: "${1}", labels: {} } };
    const [{ isExact, unseen } = {}] = report(
      group("a", 2, { dump: { ...exporting("a", { headers }), processors, extensions } }),
    );
    expect({ isExact, unseen }).toEqual({
      isExact: false,
      unseen: [
        { path: "processors.anything.rules", reason: "omitted" },
        { path: "exporters.otlp_http.headers.tenant", reason: "secret" },
        { path: "processors.anything.replacement", reason: "secret" },
      ],
    });
  });

  test("include a whole number whose type the collector takes from the file", () => {
    const attributes = [1, 1.5, "1"].map((value) => ({ key: "weight", value }));
    const raw = { processors: { resource: { attributes }, batch: { send_batch_size: 1 } } };
    expect(report(group("a", 2, { raw }))[0]?.unseen).toEqual([
      { path: "processors.resource.attributes.0.value", reason: "type" },
    ]);
  });

  test("of an exact report are its references and its secrets", () => {
    const raw = { ...exporting("${env:URL}", { password: "hunter2-Zq81xLw7", path: "$${kept}" }), extensions };
    expect(report(group("a", 2, { raw }))[0]?.unseen).toEqual([
      { path: ENDPOINT, reason: "reference" },
      { path: "exporters.otlp_http.password", reason: "secret" },
    ]);
  });
});

describe("the values of references", () => {
  test("are taken without secrets, and without those that name the host itself", () => {
    const files = [
      { name: "", data: exporting("https://u:hunter2-Zq81xLw7@a.test", { node: "node-7" }) },
      { name: "raw", data: exporting("${env:URL}", { node: "${env:NODE}" }) },
    ];
    const values = resolvedValues(files, maskFiles(files), { "k8s.node.name": "node-7" });
    expect(values).toEqual([[ENDPOINT, expect.stringContaining("a.test")]]);
    expect(values.join()).not.toContain("hunter2");
  });

  test.each([
    [[3, 1], 1, [1]],
    [[9, 2, 1], 1, [3]],
    [[2, 2], 1, [null]],
    [[3, 1], 2, []],
  ])("that divide hosts into %j, under %i keys, have the outliers %j", (counts, keys, expected) => {
    const common = counts.map((hosts) => ({ hosts, examples: [] }));
    const spread = { path: "a", hosts: counts.reduce((a, b) => a + b), keys, values: counts.length, common };
    expect(varyingOf([spread]).map(({ outliers }) => outliers?.hosts ?? null)).toEqual(expected);
  });
});

test("groups are named by their hosts, and namesakes also by their IDs", () => {
  const twin = { ...group("db", 1), id: "twin" };
  expect(
    report(group("web", 40), group("gw", 3), group("lb", 1), group("db", 1), twin).map(({ name }) => name),
  ).toEqual(["web-1 and 39 more", "gw-1, gw-2 and gw-3", "lb-1", "db-1 (db)", "db-1 (twin)"]);
});

test("collectors that share a host name are marked, also as outliers, and their group is named by the host", () => {
  const examples = ["a", "b", "c"].map((uid) => ({ uid, hostName: "vm" }));
  const common = [examples.slice(1), examples.slice(0, 1)].map((it) => ({ hosts: it.length, examples: it }));
  const spreads = [{ path: ENDPOINT, hosts: 3, keys: 1, values: 2, common }];
  const [shared, alone] = describeGroups(
    [{ ...group("vm", 3), examples, spreads }, group("db", 1)],
    "0.161.0",
    new Set(["vm"]),
  );
  expect(shared).toMatchObject({
    name: "3 collectors on vm",
    examples: examples.map(() => ({ sharesHostName: true })),
    varying: [{ outliers: { examples: [{ uid: "a", sharesHostName: true }] } }],
  });
  expect(alone?.examples).toEqual([{ uid: "", hostName: "db-1" }]);
});

test.each([
  [9007199254740993n, 9007199254740992n, "9007199254740993", "9007199254740992"],
  [1, "1", "1", '"1"'],
])("the difference between the stored values %o and %o is visible", (a, b, there, here) => {
  const stored = (timeout: unknown) => ({ raw: parseCanonical(canonicalJson(exporting("a", { timeout }))) as Config });
  expect(report(group("a", 9, stored(a)), group("b", 1, stored(b)))[1]?.comparison?.differences).toMatchObject([
    { here, there },
  ]);
});

describe("suspected secrets", () => {
  const TOKEN = "Xq81LmZp0Rt5Vb7NZk3j9Q";
  const filesOf = (data: Config) => ["", "raw"].map((name) => ({ name, data }));

  test.each([
    [`https://a.test/otlp/${TOKEN}/v1`, "https://a.test/otlp/${env:OTLP_HTTP_ENDPOINT}/v1"],
    [`https://\${env:HOST}/${TOKEN}`, "https://${env:HOST}/${env:OTLP_HTTP_ENDPOINT}"],
    [`\${env:KEY:-${TOKEN}}`, "${env:KEY}"],
    [`$2y$${TOKEN}`, "$2y${env:OTLP_HTTP_ENDPOINT}"],
    [`attributes["tenant"] != "${TOKEN}"`, 'attributes["tenant"] != "${env:OTLP_HTTP_ENDPOINT}"'],
    ['attributes["api_key"] == "Xq81LmZp"', 'attributes["api_key"] == "${env:OTLP_HTTP_ENDPOINT}"'],
  ])("%s is masked, and an import gets a variable for it", (text, replacement) => {
    const masked = maskFiles(filesOf(exporting(text)));
    expect(JSON.stringify(masked)).not.toContain("Xq81");
    expect(maskFiles(masked)).toEqual(masked);
    expect(findSecrets(masked[1]?.data ?? {}, true)).toMatchObject([{ replacement, variables: { length: 1 } }]);
  });

  test.each([
    "a1b2c3d4e5f6a7b8c9d0e1.elb.example.com",
    "otel-collector-7d9f8b6c5d-x2k4p",
    "0.161.0-nightly.202601010000",
    "^(?:[0-9a-f]{32}|container_cpu_cfs_throttled_periods_total)$$",
    'attributes["token"] != "none"',
  ])("%s stays readable", (text) => {
    expect(maskFiles(filesOf(exporting(text)))).toEqual(filesOf(exporting(text)));
  });

  test("the ID of a component stays readable", () => {
    const id = `otlp/${TOKEN}`;
    const files = filesOf({ exporters: { [id]: {} }, service: { pipelines: { logs: { exporters: [id] } } } });
    expect(maskFiles(files)).toEqual(files);
  });

  test.each([1, 2])("are listed as unseen, and compared by digest, in a report of %i files", (count) => {
    const [a = [], b = []] = ["a", "b"].map((end) =>
      filesOf(exporting(`https://a.test/${TOKEN}${end}`, { password: end })).slice(0, count),
    );
    const [here, there] = [a, b].map((files) => resolvedValues(files, maskFiles(files), {}));
    expect(here).toEqual([[ENDPOINT, expect.any(String)]]);
    expect(here).not.toEqual(there);
    expect(report({ ...group("a", 2), files: maskFiles(a) })[0]?.unseen).toContainEqual({
      path: ENDPOINT,
      reason: "secret",
    });
  });
});
