/** Whether a rollout's updated hosts deliver data, with or without a data flow gate. */
import { useQuery } from "@tanstack/react-query";
import type { Rollout } from "../../../api/api-types.ts";
import { readRollout } from "../../../api/reads.ts";
import { Badge } from "../../../ui/status.tsx";

type Known = NonNullable<Rollout["delivery"]>;

const BADGES: Record<Known["verdict"], { state: string; label: string }> = {
  delivering: { state: "ok", label: "Delivering" },
  losing: { state: "error", label: "Not delivering" },
  unproven: { state: "none", label: "No delivery seen" },
};
/** The rollout is polled, because no event announces flow reports. */
const REFRESH_MS = 15_000;

export function Delivery({ rollout: { fleet, n }, delivery }: { rollout: Rollout; delivery: Known }) {
  useQuery({ ...readRollout(fleet, n), refetchInterval: REFRESH_MS });
  return (
    <p className="break">
      <Badge {...BADGES[delivery.verdict]} /> {delivery.message}
    </p>
  );
}
