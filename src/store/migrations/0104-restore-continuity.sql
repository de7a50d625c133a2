-- Whether an agent's first message after an outage followed the last stored one. Null: unknown.
alter table restore_baselines add column is_continuous boolean;
