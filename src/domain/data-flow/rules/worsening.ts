/** Ranks hosts by two reports each, where there are too many to apply the rules to all. */
import { complaintKey } from "../complaints.ts";
import { lostShare, siteKey } from "../finding.ts";
import { sumOf } from "../ledger.ts";
import type { FlowSample } from "../summary.ts";
import { findInReport, type Reported } from "./reports.ts";

const LEAST_SHARE = 0.01;
/** Batches move items from one report to the next. */
const LEAST_FALL = 0.1;

function sentShare(found: readonly Reported[], { site, measured }: Reported): number {
  const accepted = sumOf(found, (it) =>
    it.site.kind === "receiver" && it.site.signal === site.signal ? it.measured : 0,
  );
  return measured / Math.max(1, accepted);
}

/** The largest share of items that a component has begun to lose, or 1 for a new complaint. */
export function worsening(before: FlowSample, now: FlowSample): number {
  const known = new Set(before.complaints?.rows.map(complaintKey));
  if (now.complaints?.rows.some((it) => !known.has(complaintKey(it)))) return 1;
  const [was, is] = [findInReport(before), findInReport(now)];
  const shares = is.flatMap((it) => {
    const old = was.find(({ site }) => siteKey(site) === siteKey(it.site));
    const fall = old === undefined || it.site.kind !== "exporter" ? 0 : 1 - sentShare(is, it) / sentShare(was, old);
    return [lostShare(it) - (old === undefined ? 0 : lostShare(old)), fall >= LEAST_FALL ? fall : 0];
  });
  return Math.max(0, ...shares.filter((it) => it >= LEAST_SHARE));
}
