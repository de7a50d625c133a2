-- Fetches of archives that only a rollback would need. They stay out of `artifacts` until they succeed, because a source
-- that lacks an old release is no fault.
create table rollback_fetches (
  distribution text not null,
  version text not null,
  os text not null,
  arch text not null,
  asked_at timestamptz not null,
  progress_at timestamptz,         -- null: no try is awaited
  retries int not null default 0,
  retry_at timestamptz,            -- null: not before it is asked for again
  primary key (distribution, version, os, arch)
);
