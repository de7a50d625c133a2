/** The `dataFlow` field of a RolloutPolicy. */
import { z } from "zod";
import { parseDuration } from "../duration.ts";
import { duration, refuse } from "./fields.ts";

const PERCENT = /^(?:100|\d{1,2}(?:\.\d{1,3})?)%$/;
const PERCENT_ERROR = 'must be a percentage from "0%" to "100%"';
const percent = z.string({ error: PERCENT_ERROR }).regex(PERCENT, PERCENT_ERROR).meta({ title: "percentage" });
const GROWTH_ERROR = 'must be a percentage such as "50%"';
const growth = z
  .string({ error: GROWTH_ERROR })
  .regex(/^\d{1,5}%$/, GROWTH_ERROR)
  .meta({ title: "percentage" });
const expectedDrop = (signal: string) =>
  percent.optional().meta({ description: `Share of ${signal} that a change may drop on purpose.`, examples: ["90%"] });

/** A window needs three reports, and two windows must fit into the history of a host that reports often. */
const WINDOW_MS = { least: 3_000, most: 300_000 };

export const dataFlow = z
  .strictObject({
    window: duration.default("30s").meta({
      description: "How long a host is observed before it passes, and how long a drop must last. From 3s to 5m.",
    }),
    maxWait: duration.default("5m").meta({
      description:
        "How long to wait for traffic and metrics after the change. Slow scrapes and batches extend it. At least twice `window`.",
    }),
    maxDeliveryDrop: percent.default("10%").meta({
      description: "How far the share of accepted items that an exporter delivers may fall.",
    }),
    maxRateDrop: percent.default("50%").meta({
      description: "How far a receiver's rate may fall below its earlier low. `100%` turns this check off.",
    }),
    maxQueueGrowth: percent.default("20%").meta({
      description: "How much of its capacity an exporter's queue may grow by.",
    }),
    maxMemoryGrowth: growth.default("50%").meta({
      description: "How much the collector's memory may grow. Growth of up to 100 MiB is always allowed.",
    }),
    onNoEvidence: z.enum(["hold", "continue"]).default("hold").meta({
      description:
        "What a wave does if none of its hosts shows that data flows, because they had no traffic or metrics. Evidence that vanishes always holds.",
    }),
    expectedDrops: z
      .strictObject({ traces: expectedDrop("traces"), metrics: expectedDrop("metrics"), logs: expectedDrop("logs") })
      .optional()
      .meta({ description: "Intended drops, such as from new sampling or a filter. Export errors still fail a host." }),
  })
  .superRefine((at, context) => {
    const [windowMs, maxWaitMs] = [parseDuration(at.window), parseDuration(at.maxWait)];
    if (windowMs === undefined || maxWaitMs === undefined) return;
    if (windowMs < WINDOW_MS.least || windowMs > WINDOW_MS.most)
      context.addIssue({ ...refuse("invalid_value", "must be between 3s and 5m"), path: ["window"] });
    else if (maxWaitMs < 2 * windowMs)
      context.addIssue({ ...refuse("invalid_value", "must be at least twice the window"), path: ["maxWait"] });
  })
  .meta({
    description:
      "Checks that updated hosts still deliver telemetry, and reverts those that do not. Off unless set; `{}` turns it on with the defaults.",
  });
export type DataFlowSpec = z.output<typeof dataFlow>;
