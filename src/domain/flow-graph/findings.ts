/** Shows the sum of the hosts' findings at each component. */
import type { Finding } from "../api-schemas/flow-graph.ts";
import { describeFinding } from "../data-flow/describe/findings.ts";
import { lostShare, type RuleName } from "../data-flow/finding.ts";
import { intentOf, isEnough, isNotableLoss } from "../data-flow/rules/groups.ts";
import type { Signal } from "../data-flow/summary.ts";
import { plural } from "../plural.ts";
import { leastDeclared, type Declarations } from "./declared.ts";
import type { Node } from "./graph.ts";
import type { Counts } from "./measures.ts";

/** `hosts`: the number of measured hosts. `period` names the measured time. */
export type Context = Declarations & { nodes: readonly Node[]; hosts: number; period?: string | undefined };

/** For example ", on 2 of 9 hosts (such as gw-1)". Empty if it concerns all hosts. */
export function onHosts(names: readonly string[], all: number): string {
  if (names.length === 0 || names.length >= all) return "";
  const first = names.reduce((a, b) => (a < b ? a : b));
  const example = first === "" ? "" : ` (${names.length > 1 ? "such as " : ""}${first})`;
  return `, on ${names.length} of ${plural(all, "host")}${example}`;
}

function describe(
  rule: RuleName,
  it: Omit<Counts, "losing" | "stuck" | "queueing">,
  [to, ...more]: string[] = [],
): string {
  const found = {
    ...it,
    rule,
    result: "lost",
    evidence: "count",
    expected: it.offered,
    sinceMs: 0,
    forMs: 1000,
  } as const;
  return describeFinding({ ...found, details: { maybeLost: it.maybeLost ?? 0 } }, more.length === 0 ? to : undefined);
}

function dropAt(node: Node, context: Context): Finding {
  const { shown, part, counts, dropped: share } = node;
  const [offered, signal] = [shown.incoming || counts?.offered || 0, shown.signal as Signal];
  const sum = { site: { kind: "processor", signal, id: shown.id }, offered, measured: offered * (1 - share) } as const;
  const intent = intentOf(sum, part?.kept, leastDeclared(node, context, context.nodes));
  const isTotal = share >= 1 && intent !== "declared";
  // A pipeline for rare items, such as errors, can be empty for a while beside one that delivers.
  const isSent = context.nodes.some(
    ({ shown: it }) => it.kind === "exporter" && it.signal === signal && it.outgoing !== 0,
  );
  const doubt = isTotal || intent === "undeclared" ? "degraded" : "delivering";
  const verdict = isTotal && !isSent && isEnough(sum) ? "losing" : doubt;
  const beyond = intent === "undeclared" ? ", which is far more than declared" : "";
  const message = describe("processor_drops", sum) + onHosts(counts?.losing ?? [], context.hosts) + beyond;
  return { kind: "dropped", intent, verdict, share, message, error: null };
}

export function findingAt(node: Node, context: Context): Finding | null {
  const { shown, counts, dropped } = node;
  if (shown.kind === "processor") return dropped > 0 ? dropAt(node, context) : null;
  if (counts === undefined || counts.losing.length + counts.stuck.length === 0) return null;
  const [share, { error = null, losing, stuck }] = [lostShare(counts), counts];
  const found = { intent: "undeclared", verdict: "degraded", share, error } as const;
  const text = (rule: RuleName, hosts: readonly string[], when?: string): string =>
    describe(rule, counts, shown.addresses) + (when === undefined ? "" : ` ${when}`) + onHosts(hosts, context.hosts);
  if (shown.kind === "receiver") return { ...found, kind: "refused", message: text("items_refused", losing) };
  const failed = { ...found, kind: "failed", message: text("export_fails", losing, context.period) } as const;
  if (isNotableLoss(counts)) return { ...failed, verdict: "losing" };
  return stuck.length === 0 ? failed : { ...found, kind: "queued", share: null, message: text("queue_grows", stuck) };
}
