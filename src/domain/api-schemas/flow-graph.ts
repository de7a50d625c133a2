/** The path of data through a collector's pipelines, and between fleets. */
import { z } from "zod";
import { COMMIT_ID } from "../commit/commit-state.ts";
import { COMPONENT_KINDS } from "../fleet-view/pipelines.ts";
import { time, timeOrNull, uid } from "./common.ts";
import { flowRates } from "./data-flow.ts";

const rate = z.number().nullable().describe("Items per second, summed over the hosts. Null if it is not measured.");

/** Worst first. `growing`: the gate doubts a change because there is more data, which is no loss. */
export const FLOW_VERDICTS = ["losing", "degraded", "growing", "delivering", "idle", "unknown"] as const;

const finding = z.object({
  kind: z.enum(["dropped", "failed", "queued", "refused", "missing", "grown"]),
  intent: z
    .enum(["declared", "undeclared", "unknown"])
    .describe("`declared`: Git or a user's `resume` allows it. `unknown`: nothing shows whether it is intended."),
  verdict: z.enum(FLOW_VERDICTS).extract(["losing", "degraded", "growing", "delivering"]),
  share: z.number().nullable().describe("The affected part of the component's items, from 0 to 1."),
  message: z.string(),
  error: z
    .string()
    .nullable()
    .describe("The exporter's own error, masked. Only hosts that share their logs report it."),
});

const component = z.object({
  key: z.string().describe("Unique in its graph. It is the same before and after a change."),
  kind: z.enum(COMPONENT_KINDS),
  id: z.string(),
  signal: z.string(),
  pipeline: z
    .string()
    .nullable()
    .describe("Set for a processor or connector, which is listed for each of its pipelines."),
  pipelines: z
    .array(z.string())
    .describe("Its rates are the total of these. Empty if the drawn configuration lacks it."),
  addresses: z.array(z.string()).describe("Where a receiver listens, or an exporter sends to."),
  incoming: rate,
  outgoing: rate,
  queueFill: z.number().nullable().describe("The fullest queue of any host, from 0 to 1."),
  finding: finding.nullable(),
  note: z.string().nullable().describe("Why its counters do not prove a delivery."),
  edit: z.enum(["added", "changed", "removed"]).nullable().describe("What the rollout does to it."),
  lines: z.object({ first: z.int(), last: z.int() }).nullable().describe("Its lines in `configuration`."),
});

const answer = z.object({
  verdict: z.enum(FLOW_VERDICTS),
  message: z.string(),
  component: z.string().nullable().describe("The key of the component that causes it."),
  error: z.string().nullable(),
  since: timeOrNull.describe("When it began, at the latest."),
  todo: z.string().nullable(),
  mayBeOlder: z.literal(true).optional().describe("The oldest stored report already shows it."),
  rollout: z.int().optional().describe("The rollout whose gate attributes it to the change."),
  hasRecovered: z.literal(true).optional().describe("The fleet has an incident, but its data flows again."),
});

export const flowGraph = z.object({
  answer,
  hosts: z.object({ total: z.int(), measured: z.int() }),
  measuredAt: timeOrNull.describe("The time of the newest report."),
  windowSeconds: z
    .number()
    .describe("The rates are averages over this time; of several hosts, the longest. 0 if unmeasured."),
  example: z.object({ uid, hostName: z.string() }).describe("The host whose configuration is drawn."),
  configuration: z.string().nullable().describe("That configuration, with its secrets masked."),
  components: z.array(component),
  pipelines: z.array(
    z.object({
      key: z.string(),
      id: z.string(),
      steps: z.array(z.string()).describe("The keys of the connectors that feed it, and of its processors in order."),
    }),
  ),
  edges: z
    .array(z.object({ from: z.string(), to: z.string(), rate }))
    .describe(
      "Between receivers, pipelines and exporters. Collectors count by component, so a rate can be an estimate.",
    ),
});

export const fleetFlowGraphs = z.object({
  answer,
  groups: z
    .array(flowGraph.extend({ runs: z.enum(["desired", "other"]) }))
    .describe("The hosts with their desired configuration, and the others. Worst first, then largest."),
  rates: flowRates.describe("The sums over all groups."),
  isIncomplete: z.boolean().describe("Reports of some hosts are missing, so `rates` may be too low."),
});

export const hostFlowGraph = z.object({ graph: flowGraph.nullable().describe("Null if the agent is no collector.") });

export const rolloutFlowGraphs = z.object({
  before: flowGraph.nullable().describe("Null if the hosts had no configuration from Myriarch."),
  after: flowGraph.nullable().describe("Null if the rollout has no hosts, or their configuration is not retained."),
});

export const flowMap = z.object({
  fleets: z.array(z.object({ name: z.string(), hosts: z.int(), incoming: rate, answer })),
  edges: z.array(
    z.object({
      from: z.string().describe("A fleet."),
      to: z.object({ kind: z.enum(["fleet", "backend"]), name: z.string() }),
      rate,
      verdict: z.enum(FLOW_VERDICTS),
    }),
  ),
});

export const componentQuery = z.object({
  kind: z.enum(COMPONENT_KINDS),
  id: z.string().min(1).max(1_024),
  agent: uid.describe("The history compares this host's rendered settings."),
  commit: z.string().regex(COMMIT_ID).optional().describe("A full commit ID. Default: the applied commit."),
});

export const componentOrigin = z.object({
  commit: z.string().nullable(),
  sources: z
    .array(z.object({ file: z.string(), line: z.int() }))
    .describe("Its definitions in blueprints, root first."),
  history: z
    .array(
      z.object({
        commit: z.string(),
        author: z.string(),
        subject: z.string(),
        appliedAt: time,
        edit: z.enum(["added", "changed", "removed"]),
      }),
    )
    .describe("Recent applied commits that edited it. Newest first."),
});

export type FlowVerdict = (typeof FLOW_VERDICTS)[number];
export type Finding = z.output<typeof finding>;
export type GraphComponent = z.output<typeof component>;
export type FlowAnswer = z.output<typeof answer>;
export type FlowGraph = z.output<typeof flowGraph>;
export type FleetFlowGraphs = z.output<typeof fleetFlowGraphs>;
export type RolloutFlowGraphs = z.output<typeof rolloutFlowGraphs>;
export type FlowMap = z.output<typeof flowMap>;
export type ComponentOrigin = z.output<typeof componentOrigin>;
