/** Counters become findings in one place, so that no two modules disagree on the same report. */
import { matching, type OwnerRule } from "./owners.ts";

const flow = (...files: string[]): string[] => files.map((it) => `src/domain/data-flow/${it}`);

export const DATA_FLOW_RULES: readonly OwnerRule[] = [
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
