-- The API token that created a token, then the one that created that, and so on. Retention may delete any of them.
alter table api_tokens add column ancestors uuid[] not null default '{}';
alter table enrollment_tokens add column ancestors uuid[] not null default '{}';

-- The audit log knows the creators of existing tokens.
create temporary table token_ancestors on commit drop as
with recursive created as (
  select coalesce(detail->>'successorId', detail->>'id') as id, detail->'apiToken'->>'id' as parent from audit
   where action in ('tokens.create', 'tokens.rotate') and outcome = 'accepted' and detail->'apiToken'->>'id' is not null
), line as (
  select id, parent, 1 as depth from created
  union all
  select line.id, created.parent, depth + 1 from line join created on created.id = line.parent
) cycle parent set is_cycle using path
select id, array_agg(parent::uuid order by depth) as ancestors from line where not is_cycle group by id;
update api_tokens t set ancestors = a.ancestors from token_ancestors a where a.id = t.id::text;
update enrollment_tokens t set ancestors = a.ancestors from token_ancestors a where a.id = t.id::text;

-- The issuer and subject of an OIDC session. They stay the same when the user's name changes.
alter table sessions add column account text;
