-- The first changed host that has delivered each service and signal: domain/data-flow/rules/services/compare.ts.
create table flow_services (
  fleet text not null,
  n int not null,
  key text not null,
  host uuid not null,
  primary key (fleet, n, key),
  foreign key (fleet, n) references rollouts on delete cascade
);

-- What a user grants by accepting the loss.
alter table flow_losses add column allowances jsonb;

-- The services that a resume names.
alter table control_requests add column accept_loss text[];
