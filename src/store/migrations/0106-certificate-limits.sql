-- The fleets that hosts with a client certificate can join. A subject that no row matches can join any fleet.
create table certificate_limits (
  subject text primary key,                      -- `*` stands for any characters
  fleets text[] not null,                        -- names and patterns; empty: no fleet
  set_by text not null,
  set_at timestamptz not null,
  -- For LIKE. Null if the subject has no `*`.
  pattern text generated always as (case when strpos(subject, '*') > 0 then
    replace(replace(replace(replace(subject, '\', '\\'), '%', '\%'), '_', '\_'), '*', '%') end) stored
);
create index certificate_limit_patterns on certificate_limits (subject) where pattern is not null;

create function mark_all_urgently() returns trigger language plpgsql as $$
begin
  perform mark_for_plan('all', '', true);
  return null;
end $$;
create trigger plan_certificate_limit_changed after insert or update or delete on certificate_limits for each row
  execute function mark_all_urgently();
