-- The rates of a rollout's services over one time for all hosts: domain/data-flow/services/common-rates.ts.
create table service_rates (
  fleet text not null,
  n int not null,
  hosts uuid[] not null,
  -- Each host's rates before the first offer. The fleet's next rollout clears them.
  before jsonb,
  compared jsonb not null default '[]',
  measured_at timestamptz not null,
  primary key (fleet, n),
  foreign key (fleet, n) references rollouts on delete cascade
);
