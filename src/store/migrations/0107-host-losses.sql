-- Hosts that have left a fleet (docs/internals/planner.md). A return deletes the row. Deleting the host does not, because
-- the fleet has lost it all the same.
create table host_losses (
  fleet text not null,
  host uuid not null,
  host_name text not null,
  to_fleet text,                                 -- null: unassigned
  cause text not null,                           -- LossCause in src/domain/fleet/loss-causes.ts
  from_commit text,                              -- both are null unless a change in Git is the cause
  to_commit text,
  at timestamptz not null,
  is_notified boolean not null default false,
  primary key (fleet, host)
);
create index host_losses_by_age on host_losses (at);
create index host_losses_to_notify on host_losses (fleet) where not is_notified;
