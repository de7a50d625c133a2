/** The format of a file of pipeline tests. The schemas are built on demand, so other commands do not pay for them. */
import { z } from "zod";

/** Tests live under `samples/`, because every server release ignores that folder, except for `samples/agents`. */
export const TESTS_FOLDER = "samples/tests";

export const SIGNALS = ["logs", "spans", "metrics"] as const;
export type Signal = (typeof SIGNALS)[number];

/** The position of each name is its number in OTLP. */
export const SPAN_KINDS = ["unspecified", "internal", "server", "client", "producer", "consumer"] as const;
export const SPAN_STATUSES = ["unset", "ok", "error"] as const;
export const TEMPORALITIES = ["unspecified", "delta", "cumulative"] as const;
export const DURATION = /^(\d{1,12}(?:\.\d{1,9})?)(ns|us|ms|s|m|h)$/;

const text = () => z.string().min(1);
const attributes = (description: string) => z.record(z.string(), z.unknown()).describe(description);
const hex = (digits: number) =>
  z.string().regex(new RegExp(`^[0-9a-f]{${digits}}$`), `must be ${digits} lowercase hexadecimal digits`);
const headerName = () => z.string().regex(/^[\w.-]+$/, "must be a header name");
const fields = <Shape extends z.ZodRawShape>(shape: Shape) => z.strictObject(shape).partial();

function shortForms() {
  const rfc3339 = z.iso.datetime({ offset: true });
  const time = z
    .string()
    .refine((it) => it === "now" || rfc3339.safeParse(it).success, "must be now, or a time like 2026-01-01T12:00:00Z");
  const common = {
    time: time.describe("An RFC 3339 time, or `now`."),
    attributes: attributes("The record's attributes."),
    resource: attributes("The attributes of the record's resource."),
    scope: text().describe("The name of the instrumentation scope."),
  };
  const ids = { traceId: hex(32).describe("The trace ID."), spanId: hex(16).describe("The span ID.") };
  const logs = fields({
    body: z.unknown().describe("Text, or structured data."),
    severity: text().describe("The severity text. In input, a standard name such as `WARN` also sets the number."),
    severityNumber: z.int().min(0).max(24).describe("The severity number."),
    eventName: text().describe("The event name."),
    ...ids,
    ...common,
  });
  const spans = fields({
    name: text().describe("The span's name."),
    kind: z.enum(SPAN_KINDS).describe("The span's kind."),
    status: z.enum(SPAN_STATUSES).describe("The status code."),
    statusMessage: text().describe("The status message."),
    duration: z.string().regex(DURATION, "must be a duration like 250ms").describe("A duration such as `250ms`."),
    trace: text().describe("Any label. Spans with the same label get the same trace ID."),
    ...ids,
    parentSpanId: hex(16).describe("The parent's span ID."),
    events: z
      .array(fields({ name: text().describe("The event's name."), attributes: attributes("The event's attributes.") }))
      .describe("The span's events."),
    ...common,
  });
  const metrics = fields({
    name: text().describe("The metric's name."),
    type: z.enum(["gauge", "sum", "histogram"]).describe("The metric's type."),
    unit: text().describe("The metric's unit."),
    description: text().describe("The metric's description."),
    temporality: z.enum(TEMPORALITIES).describe("The temporality of a sum or histogram."),
    monotonic: z.boolean().describe("Whether a sum only grows."),
    value: z.number().describe("The value of a gauge or sum. In input, `1` is an integer and `1.0` a double."),
    count: z.int().min(0).describe("The number of values in a histogram."),
    sum: z.number().describe("The sum of the values in a histogram."),
    bounds: z.array(z.number()).describe("The upper bounds of a histogram's buckets."),
    buckets: z.array(z.int().min(0)).describe("The counts of a histogram's buckets."),
    startTime: time.describe("The start of the data point's interval."),
    ...common,
  });
  return { logs, spans, metrics };
}
type ShortForms = ReturnType<typeof shortForms>;

const input = ({ logs, spans, metrics }: ShortForms) =>
  fields({
    logs: z.array(logs).min(1).describe("Log records."),
    spans: z.array(spans).min(1).describe("Spans."),
    metrics: z.array(metrics).min(1).describe("Metrics, one entry for each data point."),
    resource: attributes("Resource attributes for all of `logs`, `spans` and `metrics`."),
    otlpJson: text().describe("OTLP JSON, or the path of a file with it, relative to this file."),
    headers: z
      .record(headerName(), z.string().regex(/^[ -~]*$/, "must be ASCII"))
      .describe("Request headers, for a receiver with `include_metadata`."),
    lines: text().describe("The text of a log file, which goes through a file log receiver's operators."),
    file: text().describe("The path that `lines` appear to come from."),
  });

/** Each field of a pattern can contain a matcher, so only the names are checked here. */
function patternOf(form: z.ZodObject<Record<string, z.ZodOptional<z.ZodType>>>, more: readonly string[]) {
  const described = Object.entries(form.shape).map(([name, it]) => [name, it.unwrap().description ?? ""] as const);
  const all = [...described, ...more.map((name) => [name, "As a snapshot shows it."] as const)];
  return fields(Object.fromEntries(all.map(([name, description]) => [name, z.unknown().describe(description)])));
}

function expectation(forms: ShortForms) {
  const scope = ["scopeVersion", "scopeAttributes"];
  const logs = patternOf(forms.logs, scope);
  const spans = patternOf(forms.spans.omit({ trace: true }), [...scope, "links", "traceState"]);
  const metrics = patternOf(forms.metrics, [...scope, "min", "max", "exemplars"]);
  const lists = (min: number, which: string) => ({
    logs: z.array(logs).min(min).describe(`${which} log records.`),
    spans: z.array(spans).min(min).describe(`${which} spans.`),
    metrics: z.array(metrics).min(min).describe(`${which} data points.`),
  });
  return fields({
    ...lists(0, "In any order, exactly these"),
    headers: z
      .record(headerName(), z.unknown())
      .describe("Headers that the exporter's `headers_setter` must set on every request. `null` means none."),
    includes: fields(lists(1, "At least these")).describe("Records that must arrive, among any others."),
    excludes: fields({
      ...lists(1, "None of these"),
      text: z.array(text()).min(1).describe("Text that must not occur in any name or value."),
    }).describe("Records and text that must not arrive."),
  });
}

function settings() {
  const values = z.record(z.string(), z.string());
  return fields({
    fleet: text().describe("The fleet whose configuration runs."),
    sample: text().describe("The sample agent to render for. Optional if the fleet matches only one."),
    env: values.describe("The values of `${env:NAME}`."),
    providers: values.describe("The values of other references, by their content, such as `file:/etc/region`."),
    stubs: z
      .record(z.string(), fields({ resource: attributes("Resource attributes that a processor's stub adds.") }))
      .describe("Processors and connectors that do not run, by ID."),
    featureGates: z.array(text()).describe("The collector's feature gates."),
    ignore: z.array(text()).describe("Fields and attributes whose values snapshots and `--against` do not compare."),
  }).shape;
}

export function testFileSchema() {
  const forms = shortForms();
  const test = z.strictObject({
    name: text().describe("What the test shows. Unique in its file."),
    ...settings(),
    input: z.record(z.string(), input(forms)).describe("The data that each receiver gets, by receiver ID."),
    expect: z
      .record(z.string(), expectation(forms))
      .optional()
      .describe("What each exporter must or must not get, by exporter ID."),
    snapshot: z.boolean().optional().describe("Compare all output with the snapshot that `--update` wrote."),
  });
  return z
    .strictObject({ ...settings(), tests: z.array(test).min(1).describe("The tests. Each can override the settings.") })
    .describe("Pipeline tests, which `myrctl test` runs.");
}

export type TestSpec = z.output<ReturnType<typeof testFileSchema>>["tests"][number];
export type Input = TestSpec["input"][string];
export type Expectation = NonNullable<TestSpec["expect"]>[string];
export type ShortForm<S extends Signal> = NonNullable<Input[S]>[number];
