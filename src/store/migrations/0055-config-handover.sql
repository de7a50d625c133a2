-- Both are set when an attempt begins, so that it ends by the same rules, whatever the host reports later.
alter table attempts
  add column paired boolean not null default false,  -- its package offers carry the configuration (offers.config_hash)
  add column fallback_config_hash bytea;             -- what a failure reverts to when the target has no from_config_hash
