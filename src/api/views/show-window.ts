/** A maintenance window as the API shows it. */
import type { z } from "zod";
import type { windowShown } from "../../domain/api-schemas/window.ts";
import type { WindowShown } from "../../domain/rollout/window/window-text.ts";

const timeOf = (ms: number | null): string | null => (ms === null ? null : new Date(ms).toISOString());

export const showWindowTimes = (it: WindowShown | null): z.output<typeof windowShown> =>
  it && {
    open: it.open,
    opensAt: timeOf(it.opensMs),
    closesAt: timeOf(it.closesMs),
    says: it.says,
    shift: it.shift,
    hostTakesMs: it.needMs === null ? null : Math.round(it.needMs),
  };
