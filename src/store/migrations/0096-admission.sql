-- A host that receives data takes a slot for its first configuration.
alter table agents add column receives_data boolean not null default false;  -- by its effective configuration

-- Of a catch-up, whose policy follows Git: the drops that `resume` has accepted for its current round.
alter table rollouts add column accepted_drops jsonb not null default '[]';
