alter table agents
  add column unhealthy_since timestamptz,        -- unbroken; null while healthy or unknown
  add column collector_restarts jsonb;           -- of an updater: its collector's unexpected restarts, if any
create index agents_with_restarts on agents (collector_uid) where collector_restarts is not null;
