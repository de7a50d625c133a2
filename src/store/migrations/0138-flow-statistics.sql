-- Each row of flow_hosts changes every minute, so PostgreSQL analyzes the table as often. No plan needs the statistics
-- of these columns, whose values take longest to sort.
alter table flow_hosts
  alter column report set statistics 0,
  alter column rates set statistics 0,
  alter column active set statistics 0;
alter table flow_samples alter column report set statistics 0;
