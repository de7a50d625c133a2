-- When each service last sent on any host of a rollout: domain/data-flow/services/last-seen.ts.
create table services_last_seen (
  fleet text not null,
  n int not null,
  due_at timestamptz not null,
  services jsonb not null,
  primary key (fleet, n),
  foreign key (fleet, n) references rollouts on delete cascade
);
