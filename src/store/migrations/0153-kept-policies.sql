-- By fleet: the stricter policy that applies because a commit weakened the policy together with a change.
alter table snapshots add column kept_policies jsonb not null default '{}';
-- A period that only such a policy still has.
alter table freezes add column is_kept boolean not null default false;
