-- Which release applied a migration, by its place in RELEASES (store/migrate.ts): an older one sees how far ahead that is.
alter table migrations add column release int not null default 1;

-- {at, by, reason} between `myriarchd after-restore` and its `--finish`: every rollout that is planned begins with this pause.
alter table installation add column restore_hold jsonb;
