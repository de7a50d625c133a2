-- Who let this run of the rollout ignore its maintenance windows, and why. Release 0.3.0 ignores it and keeps waiting.
alter table rollouts add column window_skip jsonb;
