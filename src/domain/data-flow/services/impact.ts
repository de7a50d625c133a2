/** What a rollout has done to the services of its hosts, for the user who decides on it. */
import { printableName } from "../../explain/describe-headline.ts";
import { plural, quoteName, shortList } from "../../plural.ts";
import type { GateVerdict } from "../../rollout/verdict.ts";
import { shellWord } from "../../shell-word.ts";
import { isStop, type GateFinding } from "../gate/flow-check.ts";
import { changeText } from "../gate/forecasts.ts";
import { sumOf } from "../ledger.ts";
import type { CommonRate } from "./common-rates.ts";
import { serviceKey, worstFirst, type ServiceResult, type ServiceState } from "./result.ts";

const LABELS: Readonly<Record<ServiceState, string>> = {
  silent: "Silent",
  unnamed: "Name lost or changed",
  fell: "Mostly lost",
  accepted: "Loss accepted",
  awaited: "Not seen yet",
  unknown: "Unknown",
  moved: "Moved to other hosts",
  ended: "Silent on unchanged hosts too",
  delivered: "Seen since the change",
};

const IS_BACK = "Was silent; now only on unchanged hosts";

/** Rates are sums over `hosts`. */
export type ServiceRow = Pick<ServiceResult, "signal" | "name" | "state" | "before" | "after"> & {
  label: string;
  isLess: boolean;
  isShifted?: boolean;
  hosts: number;
};

/** `offeredMs`: when its host got the change. */
export type HostResult = ServiceResult & { offeredMs: number };

type Rates = Pick<ServiceRow, "before" | "after" | "isLess" | "isShifted" | "hosts">;

/** The checks of hosts whose offers are no further apart cover about the same time. */
const TOGETHER_MS = 5_000;

/**
 * The rates of the hosts that were changed together with `shown`. A host that was changed later may have had the same
 * senders in between, so adding it would count them twice.
 */
function ratesBeside(shown: HostResult, all: readonly HostResult[]): Rates {
  const together = all.filter((it) => Math.abs(it.offeredMs - shown.offeredMs) <= TOGETHER_MS);
  const both = together.filter((it) => it.before !== null && it.after !== null);
  const own = both.length > 0 ? both : together;
  const sum = (key: "before" | "after"): number | null =>
    own.some((it) => it[key] !== null) ? sumOf(own, (it) => it[key] ?? 0) : null;
  return {
    before: sum("before"),
    after: sum("after"),
    isLess: own.some((it) => it.isLess),
    isShifted: own.some((it) => it.isShifted),
    hosts: own.length,
  };
}

/** Smaller changes are mostly noise. */
const NOTABLE = 0.8;

const FALLS = {
  less: { label: "Sending less", sentence: "Sending less" },
  shifted: {
    label: "Less; the host's input has changed",
    sentence: "Less on the changed hosts, maybe only because senders have moved",
  },
  early: { label: "Less so far", sentence: "Less so far, maybe only because of a pause" },
} as const;

const keptOf = ({ before, after }: Pick<ServiceRow, "before" | "after">): number =>
  before ? (after ?? before) / before : 1;

/** A few items of a service, such as `up` of a failing scrape, do not make it seen. */
function fallOf(it: Rates & Pick<ServiceRow, "state">): keyof typeof FALLS | undefined {
  if (it.state !== "delivered" || keptOf(it) >= (it.isLess ? NOTABLE : 0.5)) return undefined;
  return it.isShifted ? "shifted" : it.isLess ? "less" : "early";
}

/** Worst first. A service that one host delivers is not unknown, but a loss on one host is a loss. */
export function serviceRows(results: readonly HostResult[], common: readonly CommonRate[]): ServiceRow[] {
  const byKey = new Map(common.map(({ key, ...rates }) => [key, rates]));
  // A host whose input is as before shows the effect of the change best.
  const rank = (it: HostResult): number => (it.before ? 2 * Number(it.isShifted === true) + Number(!it.isLess) : 4);
  const rows = [...Map.groupBy(results, serviceKey)].flatMap(([key, all]): ServiceRow | [] => {
    const sorted = all.toSorted((a, b) => worstFirst(a, b) || rank(a) - rank(b) || a.offeredMs - b.offeredMs);
    const shown = sorted.find((it) => it.basis !== undefined || it.state === "delivered") ?? sorted[0];
    if (shown === undefined) return [];
    const { signal, name, state } = shown;
    const rates: Rates = (state === "delivered" && byKey.get(key)) || ratesBeside(shown, all);
    const fall = fallOf({ state, ...rates });
    const shifted = state === "delivered" && rates.isShifted && "Seen; the host's input has changed";
    const label = shown.isBack === true ? IS_BACK : (fall && FALLS[fall].label) || shifted || LABELS[state];
    return { signal, name, state, label, ...rates };
  });
  return rows.toSorted((a, b) => worstFirst(a, b) || (b.before ?? 0) - (a.before ?? 0) || (a.name < b.name ? -1 : 1));
}

export const servicesText = (names: readonly string[], count?: number): string =>
  shortList(names.map(quoteName), count);

const GROUPS: [label: string, states: ServiceState[]][] = [
  ["Silent with the change", ["silent"]],
  ["Name lost or changed", ["unnamed"]],
  ["Mostly lost", ["fell"]],
  ["Lost as accepted", ["accepted"]],
  ["Not seen since the change, so unknown", ["awaited", "unknown", "ended"]],
  ["Moved to other hosts, so unknown", ["moved"]],
];

type Counted = Record<"counted" | "checked", number> & { findings?: readonly GateFinding[] };

/** Services are counted in front of the exporters. */
const BEHIND_COUNTS: GateFinding["rule"][] = ["export_fails", "queue_grows", "next_fleet_fails", "blind_exporter"];
const isBehindCounts = (it: GateFinding): boolean => isStop(it) && BEHIND_COUNTS.includes(it.rule);

/** `counted`: the hosts that the rows cover, of all that were `checked`. `lost` can be from an earlier rollout of the change. */
export function describeImpact(
  rows: readonly ServiceRow[],
  { counted, checked, findings = [] }: Counted,
  lost: readonly string[] = [],
): string {
  const compared = rows.filter(({ before }) => before !== null && before > 0);
  if (compared.length === 0)
    return `The effect on single services is unknown: ${checked === 0 ? "the data flow gate has checked no host" : "the hosts counted no service before the change"}.`;
  const named = ({ name, signal, before, after }: ServiceRow): string =>
    `${quoteName(name)} (${signal}${after && before ? ` ${changeText(after / before - 1)}` : ""})`;
  const sentence = (label: string, own: readonly ServiceRow[]): string[] =>
    own.length === 0 ? [] : [`${label}: ${shortList(own.map(named))}.`];
  const leastFirst = compared.toSorted((a, b) => keptOf(a) - keptOf(b));
  const falling = Object.entries(FALLS).flatMap(([fall, it]) =>
    sentence(
      it.sentence,
      leastFirst.filter((row) => fallOf(row) === fall),
    ),
  );
  const { back = [], others = [] } = Object.groupBy(compared, (it) => (it.label === IS_BACK ? "back" : "others"));
  const missing = [
    ...sentence(IS_BACK, back),
    ...GROUPS.flatMap(([label, states]) =>
      sentence(
        label,
        others.filter((it) => states.includes(it.state)),
      ),
    ),
  ];
  const hosts =
    counted < checked ? `${counted} of ${plural(checked, "changed host")}` : plural(counted, "changed host");
  const absent = lost.filter((name) => !rows.some((it) => it.name === name));
  if (absent.length > 0) missing.unshift(`Lost earlier with this change, and not seen since: ${servicesText(absent)}.`);
  const losses = [...missing, ...falling];
  if (missing.length === 0 && findings.some(isBehindCounts))
    return [
      `The counts of ${hosts} are taken before the export, so they do not show which services arrive.`,
      ...falling,
    ].join(" ");
  if (losses.length > 0) return [...losses, ...(counted < checked ? [`Counted on ${hosts}.`] : [])].join(" ");
  return findings.some((it) => isStop(it) && it.result !== "grown")
    ? `The counts of ${hosts} do not show which services the trouble affects.`
    : `Every service of ${hosts} has been seen ${counted > 1 ? "on at least one of them" : "there"} since the change.`;
}

/** No threshold tolerates a lost service, and no override of the gate covers it. */
export const decideOnServices = (host: { hostName: string; says: string } | undefined): GateVerdict =>
  host === undefined
    ? { is: "pass" }
    : { is: "hold", flow: "service", reason: `${host.says}; seen on ${printableName(host.hostName)}` };

const MAX_FLAGS = 20;

/** Why `resume` is refused. Undefined if it names every lost service. */
export function whyUnaccepted(lost: readonly string[], named: readonly string[] = []): string | undefined {
  const open = lost.filter((it) => !named.includes(it));
  if (open.length === 0) return undefined;
  const flags =
    lost.length > MAX_FLAGS ? "--accept-loss NAME" : lost.map((it) => `--accept-loss ${shellWord(it)}`).join(" ");
  return `the change loses the data or the name of ${servicesText(open)}. Commit a fix or roll back. If the loss is intended, name each service (${flags}, or acceptLoss in the request)`;
}
