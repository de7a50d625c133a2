-- The agents that a host credential serves (src/domain/agents/host-agents.ts). A row precedes the agent's own row, and
-- outlives it.
create table host_agents (
  host uuid not null,                            -- host_credentials.host
  uid uuid not null,
  role text not null check (role in ('collector', 'updater', 'additional')),
  admitted_at timestamptz not null,
  primary key (host, uid)
);

-- Machines that already share one credential stay connected.
insert into host_agents (host, uid, role, admitted_at)
select host_credential, uid, case service_name when 'myriarch-updater' then 'updater' else 'collector' end, first_seen_at
  from agents where host_credential is not null;

-- A closed token accepts the collectors that its updaters have named so far, and no longer those that they name later.
insert into token_members (uid, credential)
select collector_uid, credential from agents
 where kind = 'updater' and host_credential is null and collector_uid is not null
   and credential in (
     with recursive line as (select id, successor_of from enrollment_tokens where closed_at is not null
       union select t.id, t.successor_of from line join enrollment_tokens t on t.id = line.successor_of)
     select 'token:' || id from line)
    on conflict do nothing;
