-- Waits of a wave that usually end without an operator.
alter table waves
  add column grace_since timestamptz,  -- since when it waits for offline hosts before it starts, or for a healthy updated host
  add column recount_at timestamptz;   -- before it starts: when its hosts are counted again

-- Every view of a rollout counts these hosts as failed, although their phase is `succeeded`.
create index attempts_regressed on attempts (fleet, n) where regressed_at is not null;
