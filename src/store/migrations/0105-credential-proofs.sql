-- Host secrets of earlier releases carry no proof of their token, so the server's key alone can forge one. A backup made
-- before this migration can lack genuine ones, so they are recovered for a while. Restoring such a backup runs this again.
-- The default also covers tokens that an earlier release creates later. Null: only secrets with a proof are recovered.
alter table enrollment_tokens add column recovers_unproven_until timestamptz default now() + interval '14 days';
