/** Counters become findings in one place, so that no two modules disagree on the same report. */
import { matching, type OwnerRule } from "./owners.ts";

const flow = (...files: string[]): string[] => files.map((it) => `src/domain/data-flow/${it}`);

/** A module gets at counters through one of these types or readers. */
const HAS_REPORTS =
  /\b(?:Flow(?:Sample|Summary|Report)|LatestFlow|(?:Receiver|Processor|Exporter)Flow|(?:Signal)?Totals|totalsOf|decodeReport|read(?:FlowSamples|LatestFlow|HostFlow|FleetFlow)|currentSample|ledger\.\w+\.)/;
const HAS_COMPONENTS = /\b(?:receivers|processors|exporters|signals|(?:Receiver|Processor|Exporter)Flow)\b/;
const COUNTER = "accepted|refused|incoming|outgoing|sent|failed|maybeRejected|queueSize";
const counters = matching(
  new RegExp(`\\.(?:${COUNTER})\\b|\\{[\\w ,]*\\b(?:${COUNTER})\\b[\\w ,=]*\\}(?::|\\) =>| =| of)`, "g"),
);

export const DATA_FLOW_RULES: readonly OwnerRule[] = [
  {
    what: "read a flow report's counters",
    find: (code) => (HAS_REPORTS.test(code) && HAS_COMPONENTS.test(code) ? counters(code) : []),
    owners: [
      ...flow("ledger.ts", "queue.ts", "rules/", "gate/baseline.ts", "streams.ts"),
      // These make and encode reports.
      ...flow(
        "bytes.ts",
        "exporter-errors.ts",
        "line-queues.ts",
        "rejections.ts",
        "reporter.ts",
        "wire.ts",
        "predict/rehearse.ts",
      ),
      "src/sim/",
      // These compute figures for users, and decide nothing.
      ...flow("rates.ts", "gate/figures.ts"),
      "src/domain/flow-graph/queue-loss.ts",
      "src/domain/forecast/live-traffic.ts",
    ],
    advice: "Read findings: findInReport in src/domain/data-flow/rules/reports.ts, or those of the host's check.",
    examples: {
      refused: [
        "(it: FlowSample) => it.exporters.some(({ sent, failed }) => failed > sent)",
        "decodeReport(text).receivers[0].refused",
        "ledger.total.signals.logs.accepted",
      ],
      accepted: ["(it: FlowSample) => findInReport(it).some(isTrouble)", "wave.failed + config.exporters.length"],
    },
  },
  {
    what: "compare a queue's size or fill",
    find: matching(
      /\b(?:queue(?:Size|Capacity)|fillOf\(\w+\))(?: \?\? 0\))? (?:[<>]=?|[=!]== \d)| [<>]=? [\w.]*queue(?:Size|Capacity)\b/g,
    ),
    owners: flow("queue.ts"),
    advice: "Use queueState or another function of src/domain/data-flow/queue.ts.",
    examples: {
      refused: ["it.queueSize > 0", "sent + queueSize === 0", "(fillOf(it) ?? 0) >= 0.2", "10 < it.queueSize"],
      accepted: ["({ queueSize }) => queueSize", "fillOf(it) === null"],
    },
  },
];
