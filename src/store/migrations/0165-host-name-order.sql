-- Since when the agent has had its host name and kind. It decides who gets an inventory entry. Null for agents that an
-- earlier release registered: those keep their entry, even if they share it.
alter table agents add column named_at timestamptz;
