-- Freezes stop new forward offers. A row is deleted once it has ended and the rollouts know; the audit log keeps the history.
create table freezes (
  id uuid primary key default gen_random_uuid(),
  origin uuid not null default gen_random_uuid(), -- shared with its copies for renamed fleets
  fleet text,                                     -- null: every fleet
  reason text not null,
  set_by text,                                    -- null: a period of a policy
  policy text,                                    -- null: a person set it
  starts_at timestamptz not null,
  ends_at timestamptz,                            -- null: until someone lifts it
  ended boolean not null default false,           -- lifted, expired or removed from Git
  announced boolean not null default false,       -- the workflows of its rollouts know that it began
  check ((set_by is null) <> (policy is null))
);
create unique index freezes_once_per_fleet on freezes (fleet, origin) where not ended;
