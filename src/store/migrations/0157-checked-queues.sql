-- The exporters whose queue is no reason to wait for this change. Null in rows of 0.6.0.
alter table checked_restarts add column exempt jsonb;
-- What a fleet's first configuration removes from a collector's earlier one. Null if it removes nothing.
alter table checked_restarts add column removed jsonb;
create index checked_restarts_removed on checked_restarts (fleet, n) where removed is not null;
create index flow_hosts_queueing on flow_hosts (host) where stalled_since is not null or behind_since is not null;
