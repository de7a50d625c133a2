-- The teams of a token or certificate that has no fleet limit (src/domain/teams/credential-teams.ts).
create table credential_teams (
  credential text not null,                      -- token:<id> or cert:<subject>
  team text not null,
  primary key (credential, team)
);

create trigger plan_token_limited after update of fleets on enrollment_tokens for each row
  when (old.fleets is distinct from new.fleets) execute function mark_all_urgently();
