/** Freezes as the API shows them. A policy's period is one item, however many fleets use the policy. */
import type { z } from "zod";
import type { freeze } from "../../domain/api-schemas/freeze.ts";
import { isActive, liftText, type Freeze } from "../../domain/rollout/freeze.ts";

type Shown = z.output<typeof freeze>;

export const showFreeze = (it: Freeze, now: Date): Shown => ({
  fleets: it.fleet === null ? null : [it.fleet],
  active: isActive(it, now.getTime()),
  reason: it.reason,
  by: it.by,
  policy: it.policy,
  since: new Date(it.startsMs).toISOString(),
  until: it.endsMs === null ? null : new Date(it.endsMs).toISOString(),
  lift: liftText(it),
});

export function showFreezes(freezes: readonly Freeze[], now: Date): Shown[] {
  const items = new Map<string, Shown>();
  for (const it of freezes) {
    const key = it.policy === null ? it.id : JSON.stringify([it.policy, it.startsMs, it.endsMs, it.reason]);
    const known = items.get(key);
    if (known === undefined) items.set(key, showFreeze(it, now));
    else if (it.fleet !== null) known.fleets?.push(it.fleet);
  }
  return [...items.values()];
}
