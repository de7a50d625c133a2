-- When the server's own tokens for other systems expire, as last seen.
create table outside_tokens (
  name text primary key,                         -- the section of the configuration: 'gitops.credentials'
  what text not null,                            -- 'git', 'temporal'
  starts_at timestamptz not null,
  expires_at timestamptz not null
);
