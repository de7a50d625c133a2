/** The hosts that a fleet has lost, as the API shows them. The fleets that took them appear only by name. */
import type { z } from "zod";
import { LOSS_ADVICE, lossText, lostText } from "../../domain/explain/explain-loss.ts";
import type { FleetLosses } from "../../domain/fleet/host-losses.ts";
import type { lostHosts } from "../../domain/api-schemas/host-losses.ts";

const MOST = 10;

export const showLosses = (it: FleetLosses): z.output<typeof lostHosts> => ({
  hosts: it.hosts,
  message: lostText(it),
  shownUntil: new Date(Date.parse(it.lastAt) + it.shownMs).toISOString(),
  losses: it.losses.slice(0, MOST).map((loss) => ({ ...loss, message: lossText(loss), todo: LOSS_ADVICE[loss.cause] })),
});
