/** The `dataFlow` field of a RolloutPolicy. */
import { z } from "zod";
import { SIGNALS } from "../../data-flow/summary.ts";
import { durationMs, parseDuration } from "../duration.ts";
import { duration, durationOrNever, refuse } from "./fields.ts";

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

export const DEFAULT_RETURN_AFTER = "10m";
export const DEFAULT_FORECAST_MARGIN = "10%";

const CHANGE_ERROR = 'must be a whole percentage from "-100%" up, such as "-38%", "0%" or "+100%"';
const signedPercent = z
  .string({ error: CHANGE_ERROR })
  .regex(/^(?:-(?:100|\d{1,2})|\+?\d{1,6})%$/, CHANGE_ERROR)
  .meta({ title: "signed percentage" });
const KEY_ERROR = "must be the 12 hexadecimal digits that myrctl forecast --write wrote, in quotes";
const forecast = z
  .strictObject({
    items: signedPercent.meta({
      description:
        "Change of the items that the exporter sends per accepted item. `-100%`: it is removed or gets nothing.",
      examples: ["-38%"],
    }),
    bytes: signedPercent.optional().meta({ description: "Change of their OTLP size.", examples: ["-52%"] }),
    margin: percent.optional().meta({
      description: `How many percentage points a host's result may differ by. ${DEFAULT_FORECAST_MARGIN} if unset.`,
    }),
    configuration: z
      .string({ error: KEY_ERROR })
      .regex(/^[0-9a-f]{12}$/, KEY_ERROR)
      .meta({ description: "Identifies the fleet's configuration that the forecast is for. It applies to no other." }),
    lostServices: z.array(z.string().min(1).max(1_000)).min(1).max(1_000).optional().meta({
      description: "The services that the exporter no longer gets at all, as accepted with `--accept-loss`.",
    }),
  })
  .meta({
    description:
      "The effect that `myrctl forecast --write` measured, instead of `drop` and `growth`. Needs `fleet`, `exporter` and `signal`.",
  });

const componentId = z.string().regex(/^[^\s]{1,128}$/, "must be a component ID such as otlp_http/vendor");
const EXPORTER_FLAGS = ["mergeSeries", "splitTraces"] as const;

const declaration = z
  .strictObject({
    exporter: componentId.optional().meta({ description: "The exporter's ID.", examples: ["otlp_http/vendor"] }),
    receiver: componentId.optional().meta({ description: "The receiver's ID, instead of `exporter`." }),
    service: z
      .string()
      .min(1)
      .max(1_000)
      .optional()
      .meta({
        description:
          "A service's name, instead of `exporter`. It takes only `drop`. With `100%`, the service may end, or lose or change its name.",
        examples: ["audit"],
      }),
    signal: z.enum(SIGNALS).optional().meta({ description: "Limits the entry to this signal." }),
    drop: percent.optional().meta({
      description: "How much less the exporter may send per accepted item, or the receiver may accept.",
      examples: ["100%"],
    }),
    growth: growth.optional().meta({ description: "How much more it may send or accept, in items or bytes." }),
    abandonState: z.boolean().optional().meta({
      description:
        "Confirms that the change abandons the queue on disk, offsets or consumer group. Name the ID from before the change.",
    }),
    mergeSeries: z.boolean().optional().meta({
      description: "Confirms that the exporter's metrics lose an attribute that may tell series apart.",
    }),
    splitTraces: z.boolean().optional().meta({
      description: "Confirms a first tail sampler on several hosts, or that the exporter stops routing by trace ID.",
    }),
    forecast: forecast.optional(),
    fleet: z.string().max(63).optional().meta({ description: "Limits the entry to this fleet of a shared policy." }),
    reason: z.string().max(200).optional().meta({
      description: "Why the change is intended. Edit it to use the same entry for another change.",
    }),
  })
  .superRefine((at, context) => {
    if ([at.exporter, at.receiver, at.service].filter((it) => it !== undefined).length !== 1)
      context.addIssue(refuse("invalid_value", "must have either exporter, receiver or service"));
    if (at.service !== undefined && (at.growth ?? at.abandonState) !== undefined)
      context.addIssue(refuse("invalid_value", "must have only drop for a service"));
    const flags = EXPORTER_FLAGS.filter((it) => at[it] === true);
    if (flags.length > 0 && at.exporter === undefined)
      context.addIssue(refuse("invalid_value", `must have exporter for ${flags.join(" and ")}`));
    const hasAmount = at.drop !== undefined || at.growth !== undefined || at.abandonState === true || flags.length > 0;
    if (hasAmount === (at.forecast !== undefined))
      context.addIssue(
        refuse("invalid_value", "must have drop, growth, abandonState, mergeSeries or splitTraces, or else forecast"),
      );
    if (at.forecast !== undefined && [at.fleet, at.exporter, at.signal].includes(undefined))
      context.addIssue(refuse("invalid_value", "must have fleet, exporter and signal for its forecast"));
  });
export type Declaration = z.output<typeof declaration>;
export function keyOfDeclaration({ forecast: own, ...it }: Declaration): string {
  const figures =
    own === undefined ? [] : [own.items, own.bytes, own.margin, own.configuration, ...(own.lostServices ?? [])];
  const state = it.abandonState === true ? [true] : [];
  return JSON.stringify([
    it.exporter,
    it.receiver,
    it.signal,
    it.drop,
    it.growth,
    it.fleet,
    it.reason,
    ...figures,
    ...state,
    ...EXPORTER_FLAGS.filter((flag) => it[flag] === true),
    ...(it.service === undefined ? [] : [it.service]),
  ]);
}

/** These are not the schema's defaults, because stored snapshots of earlier releases lack the fields. */
export const [DEFAULT_MAX_STEP, DEFAULT_MAX_GROWTH] = ["10%", "50%"];

/** A window needs three reports, and two windows must fit into the history of a host that reports often. */
const WINDOW_MS = { least: 3_000, most: 300_000 };

export const dataFlow = z
  .strictObject({
    window: duration.default("30s").meta({
      description: "How long a host is observed before it passes, and how long a drop must last. From 3s to 5m.",
    }),
    maxWait: duration.default("5m").meta({
      description:
        "How long to wait for traffic and metrics after the change. Slow scrapes and batches extend it. Rare traffic is awaited six times as long, up to 30m. At least twice `window`.",
    }),
    maxDeliveryDrop: percent.default("10%").meta({
      description:
        "How far the share of accepted items that an exporter delivers may fall. An edited filter or a new processor may drop a tenth of this.",
    }),
    maxRateDrop: percent.default("50%").meta({
      description:
        "How far a receiver's rate may fall below its earlier low. `100%` turns this check off, but one changed host must still deliver the traffic.",
    }),
    maxStep: growth.optional().meta({
      description: `How far even traffic may rise or fall at an edited receiver, or rise behind an edited filter, before the rollout is held. ${DEFAULT_MAX_STEP} if unset.`,
    }),
    maxGrowth: growth.optional().meta({
      description: `How much more an exporter may send per accepted item, in items or bytes, before the rollout is held. ${DEFAULT_MAX_GROWTH} if unset.`,
    }),
    maxQueueGrowth: percent.default("20%").meta({
      description: "How much of its capacity an exporter's queue may grow by.",
    }),
    maxMemoryGrowth: growth.default("50%").meta({
      description: "How much the collector's memory may grow. Growth of up to 100 MiB is always allowed.",
    }),
    returnAfter: durationOrNever.optional().meta({
      description: `How long a hold for a suspected loss may go unanswered. Then its hosts are reverted, and the rollout stays stopped. ${DEFAULT_RETURN_AFTER} if unset.`,
      examples: ["1h", "never"],
    }),
    onNoEvidence: z.enum(["hold", "continue"]).default("continue").meta({
      description:
        "What a wave does if none of its hosts shows that data flows, because they had no traffic or metrics. Evidence that vanishes always holds.",
    }),
    expectedDrops: z
      .strictObject({ traces: expectedDrop("traces"), metrics: expectedDrop("metrics"), logs: expectedDrop("logs") })
      .optional()
      .meta({ description: "Drops that every rollout may cause at all exporters of a signal. Prefer `expected`." }),
    expected: z.array(declaration).max(1_000).optional().meta({
      description:
        "Intended drops and growth of single components. An entry counts until a rollout of the fleet has succeeded with it. Export errors still fail a host.",
    }),
  })
  .superRefine((at, context) => {
    const [windowMs, maxWaitMs] = [parseDuration(at.window), parseDuration(at.maxWait)];
    if (windowMs === undefined || maxWaitMs === undefined) return;
    if (windowMs < WINDOW_MS.least || windowMs > WINDOW_MS.most)
      context.addIssue({ ...refuse("invalid_value", "must be between 3s and 5m"), path: ["window"] });
    else if (maxWaitMs < 2 * windowMs)
      context.addIssue({ ...refuse("invalid_value", "must be at least twice the window"), path: ["maxWait"] });
  });
export type DataFlowSpec = z.output<typeof dataFlow>;

/** Undefined for `never`. */
export const returnAfterMsOf = ({ returnAfter = DEFAULT_RETURN_AFTER }: DataFlowSpec): number | undefined =>
  returnAfter === "never" ? undefined : durationMs(returnAfter);

const DEFAULT_GATE = dataFlow.parse({});
/** The settings of a policy's data flow gate. Undefined only if the policy has opted out. */
export function gateOf(policy: { dataFlow?: DataFlowSpec | boolean | undefined }): DataFlowSpec | undefined {
  const own = policy.dataFlow ?? true;
  if (own === false) return undefined;
  return own === true ? DEFAULT_GATE : own;
}
