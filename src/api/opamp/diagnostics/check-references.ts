/** Holds back a change that adds a reference or may meet a full disk, until the host's updater has checked that. */
import { decideReferences, isChecked } from "../../../domain/diagnostics/reference-check.ts";
import { filesOf } from "../../../domain/diagnostics/references.ts";
import { LIMITS } from "../../../domain/diagnostics/wire.ts";
import type { Db } from "../../../store/database.ts";
import { addRequests } from "../../../store/diagnostics/host-requests.ts";
import { findFullDisks, markRefused, readOfferReferences } from "../../../store/diagnostics/offer-references.ts";
import type { OpenOffer } from "../../../store/offer/offers-delivery.ts";

export type WakeLater = (recipient: string, afterMs: number) => void;

/** Returns the IDs of the offers that must not be sent now. */
export async function checkReferences(
  tx: Db,
  offers: readonly OpenOffer[],
  wakeLater: WakeLater,
): Promise<Set<string>> {
  const refusedBefore = offers.filter(({ isUnresolved }) => isUnresolved).map(({ id }) => id);
  const unsent = offers.filter(
    ({ sentAt, isUnresolved, kind }) => sentAt === null && !isUnresolved && kind !== "withdraw",
  );
  const full = await findFullDisks(
    tx,
    unsent.map(({ host }) => host),
  );
  const checked = new Set(unsent.flatMap(({ id, direction, intent }) => (isChecked(direction, intent) ? id : [])));
  const due = unsent.filter(({ id, host, body }) => full.has(host) || (checked.has(id) && body?.includes("${")));
  const held = (
    await readOfferReferences(
      tx,
      due.map(({ id }) => id),
    )
  )
    .map((it) => ({ ...it, mayRefuse: checked.has(it.offer) && !it.isStepBack }))
    .map((it) => ({ ...it, ...decideReferences(it) }))
    .filter((it) => it.do !== "send");
  const waiting = held.filter((it) => it.do !== "refuse");
  await markRefused(
    tx,
    held.filter((it) => it.do === "refuse"),
  );
  await addRequests(
    tx,
    waiting
      .filter((it) => it.do === "ask")
      .map(({ offer: id, updater, added, forMs, mayRefuse }) => {
        const files = filesOf(added).filter(({ length }) => length <= LIMITS.nameChars);
        const check = mayRefuse ? { files: files.slice(0, LIMITS.files) } : { files: [], makeRoom: true };
        return { id, updater, forMs, request: { kind: "check", ...check } };
      }),
  );
  for (const { recipient, forMs } of waiting) wakeLater(recipient, forMs);
  return new Set([...refusedBefore, ...held.map(({ offer }) => offer)]);
}
