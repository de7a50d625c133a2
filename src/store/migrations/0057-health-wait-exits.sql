alter table attempts
  add column exited_pids text[] not null default '{}';  -- collector processes that exited unexpectedly in the health wait
