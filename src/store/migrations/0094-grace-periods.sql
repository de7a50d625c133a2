-- Waits of a wave that usually end without an operator.
alter table waves
  add column grace_since timestamptz,  -- since when it waits for offline hosts before it starts, or for a healthy updated host
  add column recount_at timestamptz;   -- before it starts: when its hosts are counted again
