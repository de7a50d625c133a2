/**
 * What an operator can see of all rollouts, in one statement. The open offers are read only to match messages to their
 * rollouts.
 */
import type { Holds } from "../../../src/domain/rollout/holds.ts";
import type { Direction, Ending, Phase, RolloutState, WaveState } from "../../../src/domain/rollout/phases.ts";
import type { Pool } from "../../../src/store/database.ts";

export type ShownTarget = {
  host: string;
  attempt: number;
  wave: number | null;
  direction: Direction;
  phase: Phase;
  code: string | null;
  failureClass: string | null;
  intent: string | null;
  isRegressed: boolean;
};
export type ShownWave = { name: string; state: WaveState; bakeUntil: string | null };
export type ShownRollout = {
  fleet: string;
  /** 0 is the catch-up. */
  n: number;
  commit: string;
  state: RolloutState;
  reason: string;
  holds: Holds;
  ending: Ending | null;
  waves: ShownWave[];
  targets: ShownTarget[];
};
export type ShownOffer = {
  id: string;
  recipient: string;
  fleet: string;
  n: number;
  attempt: number | null;
  direction: Direction | "take_back" | "withdraw" | "resync";
};
export type Screen = { rollouts: ShownRollout[]; offers: ShownOffer[]; text: string };

const READ = `select json_build_object(
  'rollouts', array(select json_build_object('fleet', fleet, 'n', n, 'commit', commit, 'state', state, 'reason', reason,
      'holds', holds, 'ending', ending,
      'waves', array(select json_build_object('name', name, 'state', state, 'bakeUntil', bake_until)
        from waves w where (w.fleet, w.n) = (r.fleet, r.n) order by k),
      'targets', array(select json_build_object('host', t.host_name, 'attempt', attempt, 'wave', a.wave,
          'direction', a.direction, 'phase', a.phase, 'code', a.code, 'failureClass', a.failure_class, 'intent', a.intent,
          'isRegressed', a.regressed_at is not null, 'healthFrom', a.health_from)
        from targets t join attempts a using (fleet, n, host, attempt) where (t.fleet, t.n) = (r.fleet, r.n) order by t.ord, host))
    from rollouts r order by created_at, fleet, n),
  'departures', (select count(*) from departures),
  'offers', array(select json_build_object('id', id, 'recipient', recipient, 'fleet', fleet, 'n', n, 'attempt', attempt,
    'direction', direction) from offers where closed_at is null order by recipient))::text as text`;

export async function readScreen(pool: Pool): Promise<Screen> {
  const { rows } = await pool.query<{ text: string }>(READ);
  const text = rows[0]?.text ?? "";
  return { ...(JSON.parse(text) as Omit<Screen, "text">), text };
}

export const nameOf = ({ fleet, n }: { fleet: string; n: number }): string => `${fleet}/${n}`;
export const isOpen = ({ state }: ShownRollout): boolean =>
  !["succeeded", "failed", "aborted", "rolled_back", "superseded"].includes(state);
export const isHeld = ({ holds }: ShownRollout): boolean => Object.keys(holds).length > 0;
export const isInFlight = ({ phase }: ShownTarget): boolean =>
  !["pending", "succeeded", "failed", "rolled_back", "cancelled"].includes(phase);
