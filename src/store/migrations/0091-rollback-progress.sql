-- What a rollback needs in order to decide about hosts after it has begun (store/rollback/continue-rollback.ts).
alter table rollouts
  add column has_spread boolean,                 -- catch-up may have spread the change; the rollback removes the evidence
  add column undecided_hosts uuid[];             -- updated hosts that it has yet to decide about, in the order of their return
