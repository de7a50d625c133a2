-- A catch-up target that brings a host its first configuration. Windows and freezes do not delay it.
alter table targets add column first_config boolean not null default false;
-- The rollout returns hosts to the last known good state. Approvals, windows and freezes do not delay it.
alter table rollouts add column is_revert boolean not null default false;
