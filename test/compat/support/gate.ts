/** The rollouts of record/gate-scenario.ts and record/deleted-scenario.ts, and their data flow checks. */
import type { z } from "zod";
import type { target } from "../../../src/domain/api-schemas/rollout.ts";
import type { Standalone } from "./standalone.ts";

/** These rollouts keep their state after an upgrade, until a user acts. */
export const AWAITING_USER = {
  "accepted/2": "waiting_approval",
  "blind/2": "paused data_flow",
  "lost/2": "paused data_flow",
  "queued/2": "paused threshold",
  "removal/2": "paused data_flow",
  "unanswered/2": "paused data_flow threshold",
};

type Target = z.output<typeof target>;

export const targetsOf = async ({ get }: Standalone, rollout: string): Promise<Target[]> =>
  (await get<{ items: Target[] }>(`/rollouts/${rollout}/targets`)).items.toSorted((a, b) =>
    a.hostName.localeCompare(b.hostName),
  );

/** The phase of each target and the state of its check, such as `health_wait checking`, in the order of the host names. */
export const checksOf = async (it: Standalone, rollout: string): Promise<string[]> =>
  (await targetsOf(it, rollout)).map(({ phase, dataFlow }) => (dataFlow ? `${phase} ${dataFlow.state}` : phase));
