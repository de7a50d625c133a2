-- A catch-up target that brings a host its first configuration. Windows and freezes do not delay it.
alter table targets add column first_config boolean not null default false;
-- The rollout returns hosts to the last known good state. Approvals, windows and freezes do not delay it.
alter table rollouts add column is_revert boolean not null default false;

-- The last known good state: {fleet, commit, version, renderVersion, hasRun}. A rollout keeps the one from before it.
alter table fleets add column baseline jsonb;
alter table rollouts add column baseline jsonb;
create function pg_temp.baseline_before(of_fleet text, before_n int) returns jsonb language sql as $$
  select jsonb_build_object('fleet', fleet, 'commit', commit, 'version', version, 'renderVersion', version, 'hasRun', true)
    from rollouts where fleet = of_fleet and kind = 'change' and state = 'succeeded' and n < before_n order by n desc limit 1
$$;
-- Filling the new column is no change of the rollout, so its revision stays.
alter table rollouts disable trigger rollout_change_noted;
update rollouts r set baseline = pg_temp.baseline_before(fleet, n) from fleets f where f.name = r.fleet and r.n = f.next_n - 1 and r.n > 0;
alter table rollouts enable trigger rollout_change_noted;
update fleets set baseline = pg_temp.baseline_before(name, next_n);

-- Stops of earlier rollouts that nobody has lifted.
alter table rollouts add column earlier_stops jsonb not null default '[]';
-- [{fleet, n}]: the newest rollouts of the fleets that this one's hosts came from. Empty once it has a rollout of its own.
alter table fleets add column predecessors jsonb not null default '[]';
-- Of a host that is in no fleet now.
alter table wanted add column former_fleet text;

-- Where a rollback returns the host; null: to the from_ column.
alter table targets add column back_version text, add column back_config_hash bytea;
-- An earlier attempt or an unfinished earlier rollout has changed the host.
alter table targets add column was_changed boolean not null default false;
-- A person let the rollout continue although no host of this wave is healthy and connected.
alter table waves add column evidence_waived boolean not null default false;
-- The host is not offered the change before an earlier rollout's unfinished bake of it would have ended.
alter table targets add column bake_until timestamptz;
-- A resume lets the wave wait for its offline hosts once more, from then on.
alter table waves add column resumed_at timestamptz;
