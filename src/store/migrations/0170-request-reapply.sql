-- Whether the user has asked to roll out a change that was rolled back.
alter table control_requests add column reapply boolean not null default false;
