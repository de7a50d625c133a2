-- The teams whose changes a revision leaves out (Withheld in src/domain/teams/violation.ts). Null: no teams were configured.
alter table gitops_revisions add column withheld jsonb;
alter table snapshots add column withheld jsonb;
alter table git_trees add column withheld jsonb;
