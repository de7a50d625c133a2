-- A configuration for a rollback must fit the build that the host ran before, whose components it no longer reports.
alter table agents add column previous_version text, add column previous_components_hash bytea;

create function keep_previous_build() returns trigger language plpgsql as $$
begin
  new.previous_version = old.version;
  new.previous_components_hash = old.components_hash;
  return new;
end $$;
create trigger agent_build_replaced before update of version on agents for each row
  when (old.kind = 'collector' and old.version not in ('', new.version)) execute function keep_previous_build();
