-- Other bytes for a verified archive, validly signed, until an admin accepts them (store/artifact/republished.ts).
alter table artifacts add column republished jsonb;
-- The digests that accepted ones have replaced. A depot keeps a pinned digest until it is told to release it.
alter table artifacts add column replaced_sha256 bytea[] not null default '{}';
