/** Processors that depend on when data arrives. A test sends all its input at once, whatever its timestamps say. */
import { rowOf } from "../collector/id.ts";
import type { PlainMap } from "../gitops/parse/plain-json.ts";
import type { InputFacts } from "./input-facts.ts";
import { mapsAt, without } from "./otlp.ts";
import { isSetTo } from "./references.ts";
import { harmless, numberAt, timerRule, type Replacement, type Rules } from "./replacement.ts";

type Changed = Pick<Replacement, "inTest" | "rules">;

/** Longer than any test, so that only the shutdown releases the data. */
const UNTIL_SHUTDOWN = "10m";
const DEFAULT_SAMPLED_TRACES = 50_000;
const DEFAULT_GROUPED_TRACES = 1_000_000;
const DECIDES_EARLY = "A host decides without that span, but the test decides on the whole trace";

export function tailSampling(onHost: PlainMap, { spans }: InputFacts): Changed {
  const overflows = spans().traces > (numberAt(onHost, "num_traces") || DEFAULT_SAMPLED_TRACES);
  const late = `a span ends more than %s after the first span of its trace. ${DECIDES_EARLY}`;
  const afterRoot = `a span ends more than %s after the root of its trace. ${DECIDES_EARLY}`;
  return {
    inTest: {
      ...without(onHost, ["decision_wait_after_root_received", "tail_storage"]),
      decision_wait: UNTIL_SHUTDOWN,
      // A version that cannot decide at shutdown rejects this setting, instead of losing the traces.
      drop_pending_traces_on_shutdown: false,
      // Every trace waits until the shutdown, so the oldest would be evicted without an error.
      ...(overflows && { num_traces: spans().traces }),
    },
    rules: {
      ...timerRule("decision_wait", "30s", () => spans().traceSpreadMs, late),
      ...timerRule("decision_wait_after_root_received", "0s", () => spans().afterRootMs, afterRoot),
      num_traces: () =>
        overflows && "the input has more traces than num_traces. The test keeps them all, but a host may drop some",
      policies: () =>
        exceedsRate(onHost, spans()) &&
        "the input exceeds a policy's limit per second, because a test sends it all at once. A host may keep more",
      ...harmless("drop_pending_traces_on_shutdown", "a host does not shut down after the input"),
      ...harmless("tail_storage", "it only says where spans wait"),
    },
  };
}

/** Policies can be nested in others. */
function exceedsRate(policy: PlainMap, input: { spans: number; bytes: number }): boolean {
  const members = Object.values(policy).flatMap((it) => mapsAt([it].flat()));
  return (
    input.spans > numberAt(policy, "spans_per_second") ||
    input.spans > numberAt(policy, "max_total_spans_per_second") ||
    input.bytes > numberAt(policy, "bytes_per_second") ||
    members.some((it) => exceedsRate(it, input))
  );
}

export function groupByTrace({ spans }: InputFacts): Changed {
  const late = "a span ends more than %s after the first span of its trace. A host passes that trace on in parts";
  const unsupported = (key: string): Rules => ({
    [key]: (value) => isSetTo(value, true) && `a host does not start with ${key}`,
  });
  return {
    inTest: {},
    rules: {
      ...timerRule("wait_duration", "1s", () => spans().traceSpreadMs, late),
      num_traces: (value) =>
        spans().traces > (numberAt(value) || DEFAULT_GROUPED_TRACES) &&
        "the input has more traces than num_traces. The test keeps them all, but a host may drop some",
      ...unsupported("discard_orphans"),
      ...unsupported("store_on_disk"),
      ...harmless("num_workers", "it only spreads the work"),
    },
  };
}

/** These processors run unchanged, but no series becomes stale within a test. */
export function stalenessRules(id: string, { pointGapMs }: InputFacts): Rules {
  const effect = "two points of a metric are more than %s apart. A host starts the series again, but the test does not";
  const { forgetsAfter } = rowOf("processors", id);
  return forgetsAfter === undefined ? {} : timerRule(...forgetsAfter, pointGapMs, effect);
}
