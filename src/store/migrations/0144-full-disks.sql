-- True if `unresolved` refuses the offer for a full disk, and not for a reference.
alter table offers add column has_full_disk boolean;
create index reference_reports_full_disk on reference_reports (updater) where report ? 'fullDisk';
