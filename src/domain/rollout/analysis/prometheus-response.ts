/** Reads the response to an instant query of the Prometheus HTTP API. */
import { z } from "zod";
import type { QueryResult } from "./condition.ts";

/** The time, and the value as text because JSON has no NaN. */
const sample = z.tuple([z.number(), z.string()]).transform(([, text]) => numberOf(text));
const data = z.discriminatedUnion("resultType", [
  z.object({ resultType: z.literal("scalar"), result: sample }),
  z.object({
    resultType: z.literal("vector"),
    // A native histogram has no `value`.
    result: z.array(z.object({ metric: z.record(z.string(), z.string()).default({}), value: sample.optional() })),
  }),
  z.object({ resultType: z.enum(["matrix", "string"]) }),
]);
const envelope = z.object({
  status: z.enum(["success", "error"]),
  data: z.unknown().optional(),
  error: z.string().optional(),
  warnings: z.array(z.string()).nullish(),
  /** VictoriaMetrics reports a partial result this way. */
  isPartial: z.boolean().optional(),
});

const ADVICE: Readonly<Record<number, string>> = {
  401: "check the provider's credentials",
  403: "check the provider's credentials and headers",
  404: "the provider's url must be the part before /api/v1/query",
  413: "the query is larger than the provider accepts",
};

/** A problem completes the sentence "provider NAME …". It quotes the API's own error, but no other body. */
export function readResponse(status: number, body: string): QueryResult {
  const response = envelope.safeParse(parseJson(body)).data;
  if (status !== 200 || response?.status === "error") {
    const why = response?.error ?? (status >= 300 && status < 400 ? "redirects are not followed" : ADVICE[status]);
    return { problem: `answered HTTP ${status}${why === undefined ? "" : `: ${why}`}` };
  }
  const found = data.safeParse(response?.data).data;
  if (response === undefined || found === undefined) return { problem: "did not answer as a Prometheus API does" };
  // Thanos lists these hints among the warnings. They do not affect the result.
  const warning = response.warnings?.find((text) => !text.startsWith("PromQL info:"));
  if (warning !== undefined) return { problem: `warned that the result may be wrong or incomplete: ${warning}` };
  if (response.isPartial === true) return { problem: "returned a partial result" };
  if (found.resultType === "scalar") return { series: [{ labels: {}, value: found.result }] };
  if (found.resultType !== "vector")
    return { problem: `returned a ${found.resultType}; the query must return an instant vector or a scalar` };
  const series = found.result.flatMap(({ metric, value }) => (value === undefined ? [] : [{ labels: metric, value }]));
  return series.length === found.result.length
    ? { series }
    : { problem: "returned a histogram; use histogram_quantile() or histogram_count()" };
}

/** `Number` reads an empty text as 0, and does not know Go's name for infinity. */
const numberOf = (text: string): number => (text.trim() === "" ? Number.NaN : Number(text.replace("Inf", "Infinity")));

function parseJson(text: string): unknown {
  try {
    return JSON.parse(text);
  } catch {
    return undefined;
  }
}
