-- The first collector of a host. Until it connects the host is known only by its updater, and belongs to no rollout.
create table first_installs (
  updater uuid primary key references agents on delete cascade,
  fleet text,
  fleet_reason text not null,
  distribution text,
  version text,                                  -- what the host is to install; null: nothing can be chosen
  state text not null,                           -- domain/first-install/state.ts
  message text not null,
  failure jsonb,                                 -- {version, count, error, retryAtMs} of the last try
  since timestamptz not null                     -- of the state
);

-- The offer of a first install has no rollout number, and its host is the updater.
alter table offers alter n drop not null;
create index offers_of_first_installs on offers (host) where n is null;

create index updaters_without_collector on agents (uid)
  where kind = 'updater' and (link <> 'linked' or attributes->>'dev.myriarch.updater.collector_installed' = 'false');
