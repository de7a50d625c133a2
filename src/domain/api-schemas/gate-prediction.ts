/** What a plan predicts of the data flow gate, and the measurements that a caller can give it. */
import { z } from "zod";
import { SIGNALS } from "../data-flow/signal.ts";

const change = z.number().min(-1).max(999);

export const measuredFleet = z.strictObject({
  fleet: z.string().max(63),
  isComplete: z
    .boolean()
    .describe("Real data has passed every edited pipeline, and the unlisted streams did not change."),
  streams: z
    .array(
      z.strictObject({
        exporter: z.string().max(1_000),
        signal: z.enum(SIGNALS),
        items: change.describe("The change of the exporter's items: -0.38 is 38% less."),
        bytes: change,
        records: z.int().min(0).describe("The records of the sample that the figures rest on."),
        lostServices: z.array(z.string().max(1_000)).max(1_000).exactOptional(),
      }),
    )
    .max(100),
});
export type MeasuredFleet = z.output<typeof measuredFleet>;

const text = z.string().exactOptional();
const flag = z.boolean().exactOptional();

export const gatePrediction = z.object({
  verdict: z
    .enum(["hold", "revert", "fail", "clear", "unknown"])
    .describe(
      "`revert`: the first changed hosts are reverted. `fail`: hosts lack a variable or file, so their update fails. `clear`: nothing speaks against the change. `unknown`: the plan cannot tell.",
    ),
  reason: z.string(),
  basis: z
    .enum(["configuration", "sample"])
    .exactOptional()
    .describe("`sample`: the verdict assumes that the first wave's traffic is like the sample."),
  rule: text.describe("The rule that stops the measured effect."),
  isBeforeRestart: flag.describe("The hold comes before any host is changed."),
  mayRevert: flag.describe("The gate stops the change, and may do so with a revert."),
  declarations: z
    .array(
      z.object({
        fleet: z.string(),
        exporter: text,
        receiver: text,
        service: text,
        signal: z.enum(SIGNALS),
        drop: text,
        growth: text,
        abandonState: flag,
        mergeSeries: flag,
        splitTraces: flag,
      }),
    )
    .describe(
      "The entries to add to `dataFlow.expected` if the effect is intended. Some holds end only with `resume`.",
    ),
});
export type GatePrediction = z.output<typeof gatePrediction>;
