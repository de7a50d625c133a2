-- What the gate's rules find on some hosts of a rollout without the gate. Nothing that holds or reverts reads it.
create table flow_observations (
  host uuid primary key,
  fleet text not null,
  n int not null,
  wave int not null,
  offered_at timestamptz not null,
  baseline jsonb not null,
  others jsonb not null,                         -- the comparison hosts, with their baselines
  change jsonb,
  status jsonb not null,                         -- the whole FlowCheck
  verdict text,                                  -- null: nothing speaks against the change
  due_at timestamptz not null,
  foreign key (fleet, n, host) references targets on delete cascade
);
create index flow_observations_of_rollout on flow_observations (fleet, n, host);
