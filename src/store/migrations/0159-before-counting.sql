-- The versions and configurations that a host had before its fleet counted by service: see BeforeCounting.
-- Null until the planner first gives the host a configuration that counts.
alter table wanted add column before_counting jsonb;
