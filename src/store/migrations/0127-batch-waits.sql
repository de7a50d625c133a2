-- The longest time for which an exporter of the rollout's configurations keeps data queued for its batch.
alter table queue_exemptions add column flush_ms float8;
