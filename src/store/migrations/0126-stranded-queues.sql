-- The queues on disk that the rollout abandons, if any: domain/data-flow/gate/await-queue.ts.
alter table queue_exemptions add column stranded jsonb;
create index queue_exemptions_stranded on queue_exemptions (fleet, n) where stranded is not null;
