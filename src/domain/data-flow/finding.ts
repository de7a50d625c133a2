/** What a rule has found at one place in a collector. Everything that decides on data flow, or shows it, reads these. */
import type { Complaint } from "./complaints.ts";
import type { Signal } from "./summary.ts";

export const RULE_NAMES = [
  "port_closed",
  "requests_rejected",
  "items_refused",
  "files_dropped",
  "lines_lost",
  "lines_repeated",
  "files_added",
  "intake_fell",
  "intake_rose",
  "receiver_added",
  "traces_evicted",
  "processor_drops",
  "export_fails",
  "queue_grows",
  "output_fell",
  "output_grew",
  "forecast_missed",
  "memory_grew",
  "service_silent",
  "service_unnamed",
  "service_fell",
  "component_complains",
  "next_fleet_fails",
  "silent",
  "service_unseen",
  "blind_exporter",
  "no_metrics",
] as const;
export type RuleName = (typeof RULE_NAMES)[number];

/** Worst first. `failing`: the collector reports trouble, and no count says what it costs. */
export const RESULTS = ["lost", "delayed", "failing", "grown", "unknown", "proved"] as const;
export type Result = (typeof RESULTS)[number];

/**
 * Strongest first. `count`: out is compared with in. `rate`: even traffic is compared with its earlier level. `history`:
 * uneven traffic is compared with its own past, so chance explains the result on a few hosts of many.
 */
export const EVIDENCE = ["count", "rate", "silence", "configuration", "history"] as const;
export type Evidence = (typeof EVIDENCE)[number];

export const SITE_KINDS = ["port", "receiver", "processor", "exporter", "connector", "extension", "collector"] as const;
export type Site = {
  kind: (typeof SITE_KINDS)[number];
  signal: Signal | null;
  /** Null for all components of the kind. */
  id: string | null;
  /** The component's ID in the baseline, if it is in there. */
  was?: string;
  /** Requests are counted by their HTTP or gRPC status. */
  status?: string;
};

export const COLLECTOR: Site = { kind: "collector", signal: null, id: null };

export const siteKey = ({ kind, signal, id }: Record<"kind" | "signal" | "id", string | null>): string =>
  `${kind} ${signal} ${id}`;

/** What went in, what should have come out, and what did. They are items, unless the rule counts something else. */
export type Amounts = { offered: number; expected: number; measured: number };

export type Details = {
  unit?: "items" | "bytes";
  /** Items per second before the change. */
  rateBefore?: number | undefined;
  queueFill?: number | undefined;
  /** The component's own error. It must not reach notifications. */
  error?: string | undefined;
  /** The amounts are those of a past time, and their share need not last. */
  isSum?: true;
  /** Items that count as sent, and that the backend may have rejected too. */
  maybeLost?: number;
  /** The processor whose new drops explain a loss at an exporter. */
  processor?: { id: string; share: number } | undefined;
  /** `isSilent`: the change adds the component, and it has moved no item. */
  complaint?: { type: Complaint["type"]; counter?: string; isSilent: boolean } | undefined;
  /** The first `names` of `count` services. `exporter`: the others still get them. */
  services?: { names: string[]; count: number; exporter?: string | undefined } | undefined;
  /** When a silence began. It becomes a finding only minutes later. */
  beganMs?: number;
  files?: { path: string; count: number } | undefined;
  /** Both are changes: -0.38 is 38% less. */
  forecast?: { expected: number; measured: number; margin: number; on: "canary" | "this host" } | undefined;
  removed?: "receiver" | "exporter" | "connector" | undefined;
  because?:
    | "localhost"
    | "senders_left"
    | "turned_off"
    | "stopped"
    | "summed"
    | "shifted"
    | "vanished"
    | "is_back"
    | undefined;
  /** What happens in the next fleet. Nothing else about that fleet may be shown. */
  next?: "lost" | "failing" | "unread" | undefined;
  /** Only a name or a port suggests that the data goes to that fleet. */
  isAssumed?: true;
  /** Replaces the rule's sentence: the catalog's own, or that of an earlier release. */
  text?: string;
};

/** Stored as JSON. It began no later than `sinceMs`, and its amounts cover `forMs`. */
export type Finding = Amounts & {
  site: Site;
  rule: RuleName;
  result: Result;
  evidence: Evidence;
  sinceMs: number;
  forMs: number;
  details?: Details | undefined;
};

export const NO_AMOUNTS = { offered: 0, expected: 0, measured: 0, forMs: 0 } as const;

export const isTrouble = ({ result }: Pick<Finding, "result">): boolean => result !== "proved" && result !== "unknown";

export const isServiceLoss = ({ result, details }: Finding): boolean =>
  result === "lost" && details?.services !== undefined;

/** A processor that dropped some items before may only have had a burst of them. */
export const mayBeBurst = ({ rule, expected, offered }: Finding): boolean =>
  rule === "processor_drops" && expected < offered;

/** The part of what went in that did not come out. */
export const lostShare = ({ offered, measured }: Pick<Amounts, "offered" | "measured">): number =>
  offered > measured ? (offered - measured) / offered : 0;

/**
 * Why a finding reverts no host. `traffic`: more load or a pause may explain it. `ordered`: the change asks for it.
 * `uncertain`: too little points to the change. `moved` and `partly_moved`: other hosts have gained the traffic.
 */
export type Caveat = "traffic" | "failed_before" | "partly_moved" | "moved" | "ordered" | "uncertain";

/** What the comparison hosts show. `gainedRate`: items per second that they accept above their baselines. */
export type Poll = Record<"asked" | "affected" | "unaffected" | "gainedRate", number> & {
  /** Whether any affected host lacks the change, which then is not the cause. */
  among: "unchanged" | "changed";
};

/**
 * What it takes to end a finding: a window of `windowMs` that begins after `afterMs`, has this many good `periods`, and
 * uses no more than this share of the `tolerance`.
 */
export type Recovery = { afterMs: number; windowMs: number; periods: number; tolerance: number };
