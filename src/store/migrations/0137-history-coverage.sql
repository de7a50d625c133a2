-- The part of `seconds` that an average host of the fleet has not reported. Older periods count as complete.
alter table flow_history add column missing_seconds real not null default 0;
