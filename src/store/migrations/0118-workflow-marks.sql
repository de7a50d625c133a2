-- Set while the rollout's workflow must exist: the ID of its Temporal namespace, and the rollout's run at that time.
alter table rollout_workflows add column namespace_id text, add column marked_run int;
