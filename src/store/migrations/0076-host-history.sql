-- Why a catch-up attempt moves its host (Intent in src/domain/rollout/blockers.ts). Null: the intent of its rollout.
alter table attempts add column intent text;
update attempts a set intent = 'first_trial' from targets t
 where (t.fleet, t.n, t.host, t.attempt) = (a.fleet, a.n, a.host, a.attempt) and t.first_config and a.phase <> 'succeeded';
-- The version that the host ran when the attempt began.
alter table attempts add column ran_version text;
-- {fromVersion, toVersion, fromConfig, toConfig}: the attempt returns its host to a good version, and the next one brings the change.
alter table attempts add column step_back jsonb;

-- The host was not part of the fleet's last known good state: the rollout moves it in.
alter table targets add column is_newcomer boolean not null default false;
update targets t set is_newcomer = true from rollouts r, fleets f
 where (r.fleet, r.n) = (t.fleet, t.n) and f.name = r.fleet and r.n = f.next_n - 1 and r.baseline is not null
   and (select a.fleet from attempts a join rollouts o using (fleet, n)
         where a.host = t.host and a.phase = 'succeeded' and a.finished_at < r.created_at and (a.n = 0 or o.state = 'succeeded')
         order by a.finished_at desc limit 1) not in (r.fleet, r.baseline->>'fleet');
-- The host was in another fleet, or in none, before its present one.
alter table wanted add column has_moved boolean not null default false;
-- Rollouts from before this time are no longer unfinished changes of the host.
alter table wanted add column settled_at timestamptz;
update wanted w set settled_at = s.at
  from (select fleet, max(created_at) as at from rollouts where state = 'succeeded' group by fleet) s where s.fleet = w.fleet;

-- When a retry or a rollback last made its change unfinished again.
alter table rollouts add column reopened_at timestamptz;
-- 'fleet/n': the older rollout whose rollback undid this one.
alter table rollouts add column undone_by text;
-- A rollback has ended it, and its workflow has not been signaled yet.
alter table rollouts add column needs_signal boolean not null default false;
create index rollouts_needing_signal on rollouts (fleet, n) where needs_signal;

-- Stops that came with hosts or from a rollback. The fleet's next rollout takes them into its earlier_stops.
alter table fleets add column received_stops jsonb not null default '[]';
-- {name: n}: its former names, each with the number of the last rollout before the rename.
alter table fleets add column former_names jsonb not null default '{}';
with recursive replaced as (
  select x.name, x.former from (select name, p->>'fleet' as former from fleets, jsonb_array_elements(predecessors) p
      union select fleet, baseline->>'fleet' from rollouts) x
   where x.former <> x.name and not exists (select from gitops_state g join snapshots s on s.commit = g.applied_commit
     where s.objects @> jsonb_build_array(jsonb_build_object('kind', 'Fleet', 'name', x.former)))),
lineage as (select * from replaced union select l.name, r.former from lineage l join replaced r on r.name = l.former)
update fleets f set former_names = x.names
  from (select l.name, jsonb_object_agg(o.name, o.next_n - 1) as names from lineage l join fleets o on o.name = l.former group by 1) x
 where x.name = f.name;

-- Hosts that left the fleet during the freeze, which still covers them.
alter table freezes add column hosts uuid[] not null default '{}';

-- New inputs of the planner.
create function mark_left_out() returns trigger language plpgsql as $$
begin
  perform mark_for_plan('fleet', fleet, true)
    from (select distinct fleet from wanted where left_code in ('frozen', 'no_way_back') and left_code = tg_argv[0]) w;
  return null;
end $$;
create index wanted_left_waiting on wanted (left_code) where left_code in ('frozen', 'no_way_back');
create trigger plan_freeze_ended after update of ended on freezes for each row when (new.hosts <> '{}')
  execute function mark_left_out('frozen');
create trigger plan_archive_verified after insert or update of state on artifacts for each row when (new.state = 'verified')
  execute function mark_left_out('no_way_back');
create trigger plan_release_revoked after update of revoked_at on releases for each row
  when (old.revoked_at is distinct from new.revoked_at) execute function mark_all();
create trigger plan_downgrades_allowed after update of attributes on agents for each row
  when (old.attributes->'dev.myriarch.updater.allow_downgrade' is distinct from new.attributes->'dev.myriarch.updater.allow_downgrade')
  execute function mark_link();

-- A rollback also returns hosts that are in other fleets by now.
create trigger plan_return_ended after update of finished_at on attempts for each row
  when (new.direction = 'back' and old.finished_at is distinct from new.finished_at) execute function mark_by_column('host', 'host', 'later');
