-- True if the host's last report says that log lines wait for a queue on disk, and null otherwise.
alter table flow_hosts add column has_full_queue boolean;
create index flow_hosts_full_queue on flow_hosts (host) where has_full_queue;
