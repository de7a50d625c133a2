-- In snapshots of a lower generation, the name means an earlier fleet.
alter table fleets add column first_generation bigint not null default 0;

-- Set when a new fleet takes the name of the rollout's fleet: the new fleet's `first_n`, and the time.
alter table rollouts add column next_fleet_n int, add column name_reused_at timestamptz;

-- The rollback of a renamed fleet runs under its former name, beside the rollouts of the fleet that has the name now.
drop index one_active_rollout;
create unique index one_active_rollout on rollouts (fleet, coalesce(next_fleet_n, 0))
  where kind = 'change' and state not in ('succeeded', 'failed', 'aborted', 'rolled_back', 'superseded');
