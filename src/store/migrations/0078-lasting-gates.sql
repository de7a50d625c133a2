-- Gates watch every updated host until the rollout ends.

-- Updated hosts that are, or once were, offline or unhealthy (domain/rollout/host-watch.ts).
create table host_watches (
  fleet text not null,
  n int not null,
  host uuid not null,
  attempt int not null,
  wave int,
  condition text not null,                       -- healthy, unhealthy or offline
  since timestamptz not null,
  spells_ms float8[] not null,                   -- when its recent unhealthy spells began
  is_accepted boolean not null default false,    -- `resume` accepted that it is offline
  primary key (fleet, n, host),
  foreign key (fleet, n, host) references targets on delete cascade
);

alter table flow_checks
  add column change jsonb,                       -- domain/rollout/flow/flow-change.ts; null until the first check
  add column after_at timestamptz;               -- the latest report in `after`
alter table flow_controls add column after_at timestamptz;
drop index flow_checks_in_outage;
create index flow_checks_in_doubt on flow_checks (fleet, n, wave) where state in ('backend', 'unconfirmed', 'suspect', 'regressed');

alter table flow_hosts add column sent_at timestamptz;  -- the latest report with a delivery

-- Earlier releases ended a check with its wave.
update flow_checks f set due_at = now() from rollouts r
 where (r.fleet, r.n) = (f.fleet, f.n) and r.finished_at is null and r.ending is null and f.due_at is null and f.state = 'passed';
