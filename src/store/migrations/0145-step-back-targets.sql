-- The host's own last known good state, if it has missed the version of its rollback target.
alter table targets add column step_back_version text, add column step_back_config_hash bytea;
