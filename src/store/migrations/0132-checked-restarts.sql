-- The changes of configuration that were checked for stored state before an offer: store/data-flow/checked-restarts.ts.
create table checked_restarts (
  fleet text not null,
  n int not null,
  running bytea not null,
  offered bytea not null,
  queues jsonb not null,
  primary key (fleet, n, running, offered),
  foreign key (fleet, n) references rollouts on delete cascade
);
