-- The failure class for the refusal in `unresolved`. Null means `unresolved_reference`.
alter table offers add column refusal text;
create index reference_reports_full_disk on reference_reports (updater) where report ? 'fullDisk';
