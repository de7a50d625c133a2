alter table agents
  add column unhealthy_since timestamptz,        -- unbroken; null while healthy or unknown
  add column collector_restarts jsonb;           -- of an updater: its collector's unexpected restarts, if any
