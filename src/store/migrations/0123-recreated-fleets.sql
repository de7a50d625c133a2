-- Rollouts with a lower number belong to a deleted fleet of the same name.
alter table fleets add column first_n int not null default 1;
