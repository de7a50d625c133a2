-- A configuration can make a collector report another service.name or service.version than its binary has.
-- agents.service_name and agents.version stay those of the binary; agents.attributes has what was reported.
alter table agents
  add column startup_identity jsonb,              -- what the running supervisor read from the binary at its start
  add column configured_identity jsonb;           -- per attribute that a configuration set: the reported and the actual value

-- A cheap filter, true for every configuration that sets one of the two, and for a few others.
alter table configs add column may_set_identity boolean
  generated always as (encode(body, 'escape') ~ 'telemetry:.*service\.(name|version)') stored;
create index configs_may_set_identity on configs (hash) where may_set_identity;
