/** Holds back configurations that add a reference until the host's updater has confirmed that it resolves. */
import { decideReferences, isChecked } from "../../../domain/diagnostics/reference-check.ts";
import { filesOf } from "../../../domain/diagnostics/references.ts";
import { LIMITS } from "../../../domain/diagnostics/wire.ts";
import type { Db } from "../../../store/database.ts";
import { addRequests } from "../../../store/diagnostics/host-requests.ts";
import { markUnresolved, readOfferReferences } from "../../../store/diagnostics/offer-references.ts";
import type { OpenOffer } from "../../../store/offer/offers-delivery.ts";

export type WakeLater = (recipient: string, afterMs: number) => void;

/** Returns the IDs of the offers that must not be sent now. */
export async function checkReferences(
  tx: Db,
  offers: readonly OpenOffer[],
  wakeLater: WakeLater,
): Promise<Set<string>> {
  const refusedBefore = offers.filter(({ isUnresolved }) => isUnresolved).map(({ id }) => id);
  const facts = await readOfferReferences(
    tx,
    offers.filter(needsCheck).map(({ id }) => id),
  );
  const held = facts.map((it) => ({ ...it, ...decideReferences(it) })).filter((it) => it.do !== "send");
  const waiting = held.filter((it) => it.do !== "refuse");
  await markUnresolved(
    tx,
    held.filter((it) => it.do === "refuse"),
  );
  await addRequests(
    tx,
    waiting
      .filter((it) => it.do === "ask")
      .map(({ offer: id, updater, added, forMs }) => {
        const files = filesOf(added).filter(({ length }) => length <= LIMITS.nameChars);
        return { id, updater, forMs, request: { kind: "check", files: files.slice(0, LIMITS.files) } };
      }),
  );
  for (const { recipient, forMs } of waiting) wakeLater(recipient, forMs);
  return new Set([...refusedBefore, ...held.map(({ offer }) => offer)]);
}

const needsCheck = ({ sentAt, isUnresolved, direction, intent, body }: OpenOffer): boolean =>
  sentAt === null && !isUnresolved && isChecked(direction, intent) && body?.includes("${") === true;
