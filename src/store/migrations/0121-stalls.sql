-- What keeps commits from reaching hosts (domain/notify/stalls.ts). A row is deleted when its stall ends.
create table stalls (
  key text primary key,
  cause text not null,
  fleet text,
  team text,
  since timestamptz not null,
  seen_at timestamptz not null,
  notified boolean not null
);
