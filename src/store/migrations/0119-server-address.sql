-- The host and port under which the agent last reached the server. Null until it connects again.
alter table agents add column server_address text;
