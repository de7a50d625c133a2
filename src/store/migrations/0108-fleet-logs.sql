-- The fleets of audit entries and notifications, for readers with fleet roles. Triggers fill these tables, so they also
-- cover what the previous release writes. The audit log's rows and hashes stay as they are.

-- The API token of the request: {id, name}.
alter table control_requests add column token jsonb;

-- Null if the agent is unassigned or unknown. An updater has its collector's fleet only if their link is verified. A deleted
-- host stays with the fleet of its last attempt.
create function agent_fleet(agent uuid) returns text language plpgsql stable as $$
declare
  its_host uuid;
begin
  select case when kind = 'updater' and link = 'linked' then collector_uid else uid end into its_host from agents where uid = agent;
  if not found then return (select fleet from attempts where host = agent order by since desc limit 1); end if;
  return coalesce((select fleet from wanted where host = its_host), (select fleet from first_installs where updater = agent));
end $$;

-- The fleet that an entry names. The object of a refused request is its path.
create function audit_named_fleet(object text, detail jsonb) returns text language sql immutable as $$
  select case
    when object like 'rollout/%' or object like 'fleet/%' then split_part(object, '/', 2)
    when object like '/api/v1/rollouts/%' or object like '/api/v1/fleets/%' then split_part(object, '/', 5)
    else detail ->> 'fleet' end
$$;

-- The agents that an entry is about: one agent, or those that use a host credential.
create function audit_agents(action text, object text, detail jsonb) returns uuid[] language plpgsql stable as $$
declare
  is_credential boolean := object like 'host/%' or object like '/api/v1/host-credentials/%';
  given text := case
    when object like 'host/%' then detail ->> 'id'
    when object like 'agent/%' then split_part(object, '/', 2)
    when is_credential or object like '/api/v1/agents/%' then split_part(object, '/', 5)
    when action like 'agents.%' then object end;
begin
  if given is null or given !~* '^[0-9a-f]{8}(-[0-9a-f]{4}){3}-[0-9a-f]{12}$' then return '{}'; end if;
  if not is_credential then return array[given::uuid]; end if;
  return array(select uid from agents where host_credential = given::uuid);
end $$;

-- Clones that share a credential can be in several fleets. Their entries then belong to none.
create function only_fleet_of(uids uuid[]) returns text language plpgsql stable as $$
begin
  if uids = '{}' then return null; end if;
  return (select min(fleet) from unnest(uids) uid, agent_fleet(uid) fleet having min(fleet) = max(fleet));
end $$;

create table audit_fleets (
  seq bigint primary key,
  fleet text not null
);

create function note_audit_fleet() returns trigger language plpgsql as $$
declare
  its_fleet text := coalesce(
    audit_named_fleet(new.object, new.detail), only_fleet_of(audit_agents(new.action, new.object, new.detail)));
begin
  -- A refused path can hold any text.
  if its_fleet ~ '^[a-z0-9-]{1,63}$' then insert into audit_fleets values (new.seq, its_fleet); end if;
  return null;
end $$;
-- Anyone can send an invalid credential to any path, so that says nothing about a fleet.
create trigger audit_fleet_noted after insert on audit for each row when (new.code is distinct from 'unauthenticated')
  execute function note_audit_fleet();

-- The fleet that a host had at the time is not recorded. So the entries of a host that is known to have moved get none.
insert into audit_fleets
select seq, fleet from (
  select seq, coalesce(audit_named_fleet(object, detail), (
      select fleet from audit_agents(action, object, detail) uids, only_fleet_of(uids) fleet
       where fleet is not null and not exists (
         select from unnest(uids) x (uid) left join agents a using (uid)
           join attempts t on t.host = coalesce(a.collector_uid, x.uid) where t.fleet <> fleet.fleet))) as fleet
    from audit where code is distinct from 'unauthenticated' offset 0) found
 where fleet ~ '^[a-z0-9-]{1,63}$';
create index audit_fleets_by_fleet on audit_fleets (fleet, seq);

-- `*`: every fleet.
create function fleets_of_notification(kind text, data jsonb) returns setof text language sql immutable as $$
  select '*' where kind = 'invalid_revision'
  union select data ->> 'fleet' where data ->> 'fleet' is not null
  union select jsonb_object_keys(data -> 'fleets') where kind = 'gates_weakened'
  union select jsonb_path_query(data, '$.gates[*].fleet') #>> '{}' where kind = 'gates_weakened'
$$;

create table notification_fleets (
  id bigint not null references notifications on delete cascade,
  fleet text not null,
  primary key (id, fleet)
);

create function note_notification_fleets() returns trigger language plpgsql as $$
begin
  insert into notification_fleets select new.id, fleets_of_notification(new.kind, new.data);
  return null;
end $$;
create trigger notification_fleets_noted after insert on notifications for each row
  execute function note_notification_fleets();

insert into notification_fleets select id, fleets_of_notification(kind, data) from notifications;
create index notification_fleets_by_fleet on notification_fleets (fleet, id);

analyze audit_fleets, notification_fleets;
