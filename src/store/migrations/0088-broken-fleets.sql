-- Fleets whose last plan threw (docs/internals/planner.md). A successful plan deletes the row.
create table broken_fleets (
  fleet text primary key,
  error text not null,
  since timestamptz not null,
  tried_at timestamptz not null,
  failures int not null default 1,               -- consecutive rounds
  arriving uuid[] not null                       -- its hosts that `wanted` does not have in this fleet yet
);
