/** Every sentence about a finding. None has a host's own error text, because they reach notifications. */
import { listText, plural } from "../../plural.ts";
import { MERGED_POINTS } from "../complaints.ts";
import {
  isServiceLoss,
  lostShare,
  mayBeBurst,
  siteKey,
  type Details,
  type Finding,
  type RuleName,
} from "../finding.ts";
import { memoryText, percentText } from "../gate/figures.ts";
import { BLIND_CHANGE, type GateFinding } from "../gate/flow-check.ts";
import { changeText, marginText } from "../gate/forecasts.ts";
import { perSecond, SIGNALS } from "../summary.ts";
import { servicesText } from "../services/impact.ts";
import { rateText } from "../../text/rates.ts";

/** Only a complete loss reads as "all". */
export const shareText = (share: number): string => (share >= 1 ? "all" : percentText(Math.min(share, 0.99)));

/** The parts of a sentence. `to` is the exporter's address, if the reader needs it. */
function partsOf(finding: Finding, to: string) {
  const { site, offered, expected, measured, forMs, details = {} } = finding;
  const { files = { path: "", count: 1 }, rateBefore, forecast, maybeLost = 0 } = details;
  const rate = (count: number): string => rateText(perSecond(count, forMs));
  const id = `${site.id ?? "the collector"}${site.was === undefined || site.was === site.id ? "" : ` (was ${site.was})`}`;
  const usual = lostShare({ offered, measured: expected });
  const share = measured === 0 ? "all" : `${maybeLost > 0 ? "at least " : ""}${shareText(lostShare(finding))}`;
  return {
    ...finding,
    ...details,
    id,
    to,
    signal: site.signal ?? "data",
    by: site.id === null ? "" : ` by ${id}`,
    lost: `${share} of its ${site.signal}`,
    usual: usual === 0 ? "" : `, not the expected ${percentText(usual)}`,
    change: shareText(Math.abs(measured / expected - 1)),
    growth: percentText(measured / expected - 1),
    rates: `from ${rate(expected)} to ${rate(measured)}${finding.evidence === "history" ? ` over ${Math.round(forMs / 60_000)} minutes` : ""}`,
    sent:
      rateBefore === undefined || details.unit === "bytes"
        ? ""
        : `; its rate went from ${rateText(rateBefore)} to ${rate(measured)}`,
    before: ` (${rateText(rateBefore ?? 0)} before)`,
    names: servicesText(details.services?.names ?? [], details.services?.count),
    has: details.services?.count === 1 ? "has" : "have",
    made: `${id} made ${plural(measured, "record")} from the first ${plural(offered, "new line")}`,
    paths: files.count > 1 ? `${files.path} and ${plural(files.count - 1, "other file")}` : files.path,
    compared: forecast && `forecast ${changeText(forecast.expected)}, ${forecast.on} ${changeText(forecast.measured)}`,
  };
}

const SENTENCES: Record<RuleName, (it: ReturnType<typeof partsOf>) => string> = {
  port_closed: (it) =>
    `port ${it.id} had senders before the change, and is now ${it.because === "localhost" ? "open only to localhost" : "closed"}`,
  requests_rejected: (it) =>
    `the receivers rejected ${it.offered - it.measured} of ${plural(it.offered, "request")} with status ${it.site.status}`,
  items_refused: (it) => `${it.id} refuses ${it.lost}${it.usual}`,
  files_dropped: (it) => `the collector no longer reads ${it.paths}`,
  lines_lost: (it) =>
    `${it.made}${it.usual && `, not the expected ${Math.round(it.expected)}`}${it.paths && `, and no longer reads ${it.paths}`}`,
  lines_repeated: (it) => it.made,
  files_added: (it) => `${it.id} now also reads ${it.paths}, which adds ${it.growth} to its lines`,
  intake_fell: (it) => `${it.signal} accepted${it.by} fell ${it.rates}`,
  intake_rose: (it) => `${it.signal} accepted${it.by} rose ${it.rates}`,
  receiver_added: (it) => `the new receiver ${it.id} adds ${it.growth} to the ${it.signal}`,
  traces_evicted: (it) => `tail sampling dropped ${it.lost} before its decision, because num_traces is too small`,
  processor_drops: (it) =>
    it.isSum && it.measured > 0
      ? `${it.id} dropped ${it.offered - it.measured} of ${it.offered} ${it.signal} (${shareText(lostShare(it))}${it.usual})`
      : `${it.id} drops ${it.lost}${it.usual}`,
  export_fails: (it) => `${it.id} failed to send ${it.measured === 0 ? `any ${it.signal}` : it.lost}${it.to}${it.sent}`,
  queue_grows: (it) =>
    `${it.id} ${it.measured === 0 ? "cannot send" : "is behind with"} its ${it.signal}${it.to}, and queues them${it.sent}`,
  output_fell: (it) =>
    `${it.id} sends ${it.measured === 0 ? `no ${it.signal}` : it.removed ? `fewer ${it.signal}` : `${it.change} fewer ${it.signal} per accepted item`}${it.sent}`,
  output_grew: (it) =>
    `${it.id} sends ${it.growth} more ${it.unit === "bytes" ? it.unit : it.signal} per accepted item${it.sent}`,
  forecast_missed: (it) =>
    it.unit === "bytes"
      ? `bytes of ${it.signal} to ${it.id} are outside the forecast's margin`
      : `${it.signal} to ${it.id} are outside the margin of ${marginText(it.forecast?.margin ?? 0)}`,
  memory_grew: (it) => `memory grew from ${memoryText(it.expected)} to ${memoryText(it.measured)}`,
  service_silent: (it) =>
    it.because === "vanished" || it.because === "is_back"
      ? `${it.names} disappeared from all hosts' counts of ${it.signal}${it.because === "is_back" ? " for a while" : ""} during this change${it.before}`
      : `${it.names} ${it.has} sent no ${it.signal}${it.services?.exporter ? ` to ${it.services.exporter}` : ""}${it.because === "shifted" ? " through this host" : ""} since this change${it.before}`,
  service_unnamed: (it) =>
    `no ${it.signal} have had the name of ${it.names} since this change, and ${it.evidence === "count" ? "unnamed" : "unnamed or newly named"} ${it.signal} have appeared instead`,
  service_fell: (it) => `the ${it.signal} of ${it.names} fell ${it.rates}, far more than the total`,
  service_unseen: (it) => {
    if (it.because === "turned_off") return "the host no longer counts by service";
    if (it.because === "stopped") return "the collector's counts by service do not reach the updater";
    if (it.because === "vanished") return `no host has lately reported ${it.signal} of ${it.names}`;
    return `no ${it.signal} of ${it.names} seen since the change`;
  },
  component_complains: ({ id, complaint }) =>
    `${id} ${complaintText(complaint)}${complaint?.isSilent === true ? ", and has passed on no data" : ""}`,
  next_fleet_fails: (it) =>
    it.next === "unread"
      ? `${it.id} writes its ${it.signal} to a new topic, and a fleet that read the old one was not set to follow`
      : `${it.isAssumed ? "a fleet that is presumed to get" : "the fleet that gets"} the ${it.signal} of ${it.id} has ${it.next === "lost" ? `lost ${it.signal}${it.names && ` of ${it.names}`}` : "had new errors"} since the change`,
  silent: (it) =>
    `no ${it.signal} ${it.site.kind === "receiver" ? "accepted" : "sent"}${it.by} since the change${it.before}`,
  blind_exporter: (it) => `the counters of ${it.id} prove no delivery`,
  no_metrics: ({ because }) => {
    if (because === "turned_off") return "the change turned the collector's own metrics off";
    return because === "stopped" ? "the collector's metrics have stopped" : "no metrics since the change";
  },
};

function complaintText(it: Details["complaint"]): string {
  if (it?.type === "denied") return "has no permission to read a file";
  if (it?.type !== "counter") return "logs new warnings or errors since the change";
  if (it.counter === MERGED_POINTS)
    return "writes fewer series than it receives: some may have the same labels, or be dropped";
  return `counts new failures${it.counter ? ` in otelcol_${it.counter}` : ""}`;
}

/** The finding without its rates and circumstances. */
export const mainClause = (finding: Finding, signals: readonly string[] = []): string =>
  finding.details?.text ??
  SENTENCES[finding.rule]({
    ...partsOf(finding, ""),
    sent: "",
    before: "",
    ...(signals.length > 1 && { signal: listText(signals) }),
  });

export function describeFinding(finding: Finding, address?: string): string {
  const it = partsOf(finding, address === undefined ? "" : ` to ${address}`);
  if (it.result === "proved") return `${it.id} sends its ${it.signal}`;
  const clauses = [
    it.text ?? SENTENCES[it.rule](it),
    it.queueFill !== undefined && `queue at ${percentText(it.queueFill)}`,
    it.processor && `${it.processor.id} drops ${shareText(it.processor.share)} of its ${it.signal}`,
    it.removed && `the ${it.removed} is gone`,
    it.because === "senders_left" && "its senders have not reconnected to this host",
    it.because === "summed" && "that is the sum of the hosts that share its source",
    it.because === "shifted" && "other hosts get more of it, so a sender may have moved",
    it.because === "vanished" &&
      it.rule === "service_silent" &&
      "its sender may have moved to a changed host that drops its data, or its host may have stopped reporting",
    it.because === "is_back" && "only hosts without the change deliver that data now, and a changed host may drop it",
    it.compared,
  ];
  return clauses.filter(Boolean).join("; ");
}

/** The signals that the component of `first` has stopped. */
export const signalsOf = (first: GateFinding, all: readonly GateFinding[]): string[] =>
  SIGNALS.filter(
    (signal) =>
      signal === first.site.signal ||
      all.some(
        (it) =>
          it.isTotal &&
          !isServiceLoss(it) &&
          first.isTotal &&
          it.site.signal === signal &&
          it.site.id === first.site.id &&
          it.rule === first.rule,
      ),
  );

/** The deciding finding, with what else belongs to it and why the gate acts as it does. */
export function describeVerdict(first: GateFinding, all: readonly GateFinding[]): string {
  if (first.rule === "blind_exporter") return `${BLIND_CHANGE}: ${describeFinding(first)}; check the backend yourself`;
  const same = signalsOf(first, all).filter((it) => it !== first.site.signal);
  // An exporter or a rate shows only the effect of what the collector discards.
  const causes = ["requests_rejected", "traces_evicted", ...(isServiceLoss(first) ? ["processor_drops"] : [])];
  const cause = all.find((it) => it !== first && causes.includes(it.rule) && !mayBeBurst(it));
  const held = all.find(
    (it) => first.action === "outage" && it.action === "hold" && it.sinceMs < first.sinceMs && it.rule !== first.rule,
  );
  const more = [same.length > 0 && `the same for ${listText(same)}`, cause && describeFinding(cause)];
  const leading = [...new Set([...all.filter(isServiceLoss), first])].map((it) => describeFinding(it));
  return (
    [...leading, ...more].filter(Boolean).join("; ") +
    reasonOf(first) +
    (held ? `; before that, ${describeFinding(held)}` : "")
  );
}

export function reasonOf({ action, caveat, others, rule }: GateFinding): string {
  if (caveat === "traffic") return "; a change in the traffic may explain that";
  if (caveat === "failed_before") return "; it was failing before the change";
  if (caveat === "moved" || caveat === "partly_moved") return "; its load moved to other hosts";
  if (others === undefined) return "";
  const { affected, unaffected, among } = others;
  if (action === "excuse") return "; the same on unchanged hosts";
  if (action !== "outage")
    return unaffected === 0 ? " (no other host to compare with)" : ` (${plural(unaffected, "other host")} unaffected)`;
  const cause = `(${affected} of ${affected + unaffected}), so the ${rule === "intake_fell" ? "source of the data" : "backend"}`;
  return among === "unchanged"
    ? `; the same on unchanged hosts ${cause} is the likely cause`
    : `; the same on hosts that were updated earlier ${cause} or the change may be the cause`;
}

/** Completes a headline that starts with the host, such as "stopped delivering logs and traces". */
export function describeHarm(first: GateFinding, all: readonly GateFinding[]): string {
  const [{ rule, site, isTotal }, signals] = [first, listText(signalsOf(first, all))];
  if (rule === "memory_grew") return "used too much memory";
  if (rule === "items_refused") return `refused ${signals}`;
  const lost = isTotal && !isServiceLoss(first) ? undefined : all.find(isServiceLoss);
  const { names = [], count } = lost?.details?.services ?? {};
  if (lost?.rule === "service_unnamed") return `removed the name of ${servicesText(names, count)}`;
  if (lost !== undefined) return `lost ${lost.site.signal} of ${servicesText(names, count)}`;
  const hasOthers = all.some(
    (it) => it.result === "proved" && it.site.signal === site.signal && siteKey(it.site) !== siteKey(site),
  );
  if (rule === "intake_fell") return `${isTotal && !hasOthers ? "stopped receiving" : "received fewer"} ${signals}`;
  return isTotal ? `stopped delivering ${signals}${hasOthers ? ` to ${site.id}` : ""}` : `lost ${signals}`;
}

/** Empty if nothing is unknown. */
export const describeUnknown = ([first, ...more]: readonly Finding[]): string =>
  first === undefined ? "" : `unknown: ${describeFinding(first)}${more.length > 0 ? `, and ${more.length} more` : ""}`;

export const describeOpen = ({ rule, site, details }: Finding): string =>
  rule === "component_complains"
    ? details?.complaint === undefined
      ? `waiting for ${site.id} to scrape each target`
      : `waiting to see whether a new warning or error of ${site.id ?? "the collector"} recurs`
    : `waiting for more reports on the ${site.signal ?? "data"} of ${site.id ?? "the collector"}`;
