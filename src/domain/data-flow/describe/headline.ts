/** The one sentence that names the cause behind a host's findings. It quotes no error of the host. */
import { capitalize } from "../../plural.ts";
import { isServiceLoss, isTrouble, mayBeBurst, type Finding } from "../finding.ts";
import { isStop, type GateFinding } from "../gate/flow-check.ts";
import { findInReport } from "../rules/reports.ts";
import { isError } from "../rules/table.ts";
import type { FlowSample } from "../summary.ts";
import { refusingLimiter } from "../troubles.ts";
import { causeOfError, causeOfLimiter } from "./error-causes.ts";
import { mainClause, shareText, signalsOf } from "./findings.ts";

export function headlineOf(it: Finding, signals?: readonly string[]): string {
  const { site, rule, details = {} } = it;
  const known = causeOfError(site, details.error);
  if (known !== undefined) return known.headline;
  if (details.processor !== undefined)
    return `Processor ${details.processor.id} drops ${shareText(details.processor.share)} of its ${site.signal}`;
  if (details.removed === site.kind) return `The change removes ${site.kind} ${site.id}, which carried ${site.signal}`;
  if (details.removed !== undefined)
    return `The change removes the ${details.removed} that delivered ${site.signal} to ${site.id}`;
  if (rule === "blind_exporter") return `The counters of exporter ${site.id} cannot show whether the change delivers`;
  if (details.because === "senders_left") return `The senders of ${site.signal} have not reconnected since the restart`;
  const text = mainClause(it, signals);
  if (rule === "service_silent") return `${details.services?.count === 1 ? "Service" : "Services"} ${text}`;
  return capitalize(site.id !== null && text.startsWith(`${site.id} `) ? `${site.kind} ${text}` : text);
}

/** These show only that data is missing. */
const isEffect = (it: Finding): boolean =>
  isServiceLoss(it) ||
  (["silent", "intake_fell", "output_fell"].includes(it.rule) && it.details?.processor === undefined);

/** The finding that says most about why `first` happens. */
export function causeAmong(first: GateFinding, all: readonly GateFinding[]): GateFinding {
  if (!isEffect(first)) return first;
  const related = all.filter(({ site }) => site.signal === null || site.signal === first.site.signal);
  const explains = (it: GateFinding): boolean =>
    causeOfError(it.site, it.details?.error) !== undefined ||
    (isTrouble(it) && it.result !== "grown" && !isEffect(it) && !mayBeBurst(it));
  return related.find(explains) ?? first;
}

/** A lost service comes first, unless all data is lost with it. */
export function headlineAmong(first: GateFinding, all: readonly GateFinding[], sum?: FlowSample): string {
  const cause = causeAmong(first, all);
  const limiter = cause.rule === "items_refused" && sum && refusingLimiter(findInReport(sum));
  if (limiter) return causeOfLimiter(limiter).headline;
  const service =
    first.isTotal && !isServiceLoss(first) ? undefined : all.find((it) => isServiceLoss(it) && isStop(it));
  if (service === undefined) return headlineOf(cause, isError(cause.rule) ? signalsOf(cause, all) : []);
  if (isEffect(cause)) return headlineOf(service);
  return `${headlineOf(service)}, and ${headlineOf(cause).replace(/^./, (it) => it.toLowerCase())}`;
}
