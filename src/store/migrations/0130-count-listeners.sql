-- Whether a host's configuration counts by service depends on its updater, so such an updater's changes need a plan.
create function listens_for_counts(kind text, attributes jsonb) returns boolean language sql immutable as $$
  select kind = 'updater' and coalesce(attributes->>'dev.myriarch.updater.features', '') like '%service\_counts%'
$$;

create function mark_listener() returns trigger language plpgsql as $$
begin
  perform mark_for_plan('host', old.collector_uid::text, true);
  perform mark_for_plan('host', new.collector_uid::text, true);
  if old.collector_uid is null then perform mark_for_plan('name', old.host_name, true); end if;
  if new.collector_uid is null then perform mark_for_plan('name', new.host_name, true); end if;
  return null;
end $$;
create trigger plan_listener_came after insert on agents for each row
  when (listens_for_counts(new.kind, new.attributes)) execute function mark_listener();
create trigger plan_listener_went after delete on agents for each row
  when (listens_for_counts(old.kind, old.attributes)) execute function mark_listener();
create trigger plan_listener_changed after update of attributes, collector_uid, host_name, credential on agents for each row
  when (listens_for_counts(old.kind, old.attributes) <> listens_for_counts(new.kind, new.attributes)
    or (old.collector_uid, old.host_name, old.credential) is distinct from (new.collector_uid, new.host_name, new.credential)
      and listens_for_counts(new.kind, new.attributes))
  execute function mark_listener();
