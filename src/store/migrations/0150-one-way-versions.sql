-- The versions that a user has let this rollout offer to hosts that cannot be rolled back.
alter table rollouts add column one_way_versions text[] not null default '{}';
-- A rollout that is open now was started without that question, and finishes without it.
alter table rollouts disable trigger rollout_change_noted;
update rollouts set one_way_versions = array[version] where n > 0 and finished_at is null and version is not null;
alter table rollouts enable trigger rollout_change_noted;
