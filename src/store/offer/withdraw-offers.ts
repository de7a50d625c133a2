/** Withdraws offers that were opened but not sent when a rollout pauses, ends, is frozen or leaves its window. */
import type { Db } from "../database.ts";

/**
 * Forward offers that were opened and not sent go back to `pending`; a target between its two parts goes on. A window or a
 * freeze leaves first configurations open.
 */
export async function withdrawUnsentOffers(
  tx: Db,
  row: { fleet: string; n: number },
  now: Date,
  why: "held" | "its window closed" | "frozen" | "superseded" = "held",
): Promise<void> {
  // Why `offset 0`: store/statistics.
  await tx.query(
    `with closed as (
       update offers o set closed_at = $3, close_reason = $4::text || ' before it was sent'
        where o.fleet = $1 and o.n = $2 and o.direction = 'forward' and o.sent_at is null and o.closed_at is null
          and not exists (select from offers e where e.fleet = o.fleet and e.n = o.n and e.host = o.host
            and e.attempt = o.attempt and e.kind <> o.kind and e.sent_at is not null offset 0)
          and not ($5 and exists (select from targets t where t.fleet = o.fleet and t.n = o.n and t.host = o.host
            and t.first_config offset 0))
        returning o.host, o.attempt)
     update attempts a set phase = 'pending', part = null, since = $3, offered_at = null, deadline_at = null
       from closed where a.fleet = $1 and a.n = $2 and a.host = closed.host and a.attempt = closed.attempt
        and a.phase = 'offered'`,
    [row.fleet, row.n, now, why, why === "its window closed" || why === "frozen"],
  );
}
