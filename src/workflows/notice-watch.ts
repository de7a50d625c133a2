/**
 * Looks now and then for what only time or somebody beside the server changes: certificates and tokens that end soon, and an
 * audit log that is not whole any more. One workflow for the whole installation.
 */
import { proxyActivities, setCurrentDetails } from "@temporalio/workflow";
import type { NoticeActivities, Watched } from "../activities/notify/notice-watch.ts";
import { lookNowAndThen, type LookInput } from "./periodic.ts";

export type NoticeWatchInput = LookInput & { looksPerRun?: number };

const EVERY_MS = 6 * 60 * 60_000;
/** About sixteen events each. */
const LOOKS_PER_RUN = 100;

const { watchExpiry, watchAudit } = proxyActivities<NoticeActivities>({
  startToCloseTimeout: "30m",
  // what is retried is our database
  retry: { maximumInterval: "5m" },
});

export async function noticeWatch(input: NoticeWatchInput): Promise<void> {
  await lookNowAndThen(input, input.looksPerRun ?? LOOKS_PER_RUN, async () => {
    const expiry = await watchExpiry.executeWithOptions({ summary: "certificates and tokens that end soon" }, []);
    const audit = await watchAudit.executeWithOptions({ summary: "recompute the audit chain" }, []);
    setCurrentDetails(detailsOf(expiry, audit));
    return EVERY_MS;
  });
}

function detailsOf({ certificates, unread, opened }: Watched, audit: { whole: boolean; rows: number }): string {
  const missing = unread.length === 0 ? "" : ` Not read: ${unread.join(", ")}.`;
  const news = opened === 0 ? "" : ` New notices: ${opened}.`;
  const chain = audit.whole ? `The audit chain is whole: ${audit.rows} rows.` : "**The audit chain is broken.**";
  return `${certificates} certificates looked at.${missing}${news} ${chain}`;
}
