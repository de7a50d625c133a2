/** SQL for the name of the enrollment token of agent `a`. */
export const TOKEN_NAME = `(select e.name from enrollment_tokens e where e.id = ${tokenId()})`;

/** SQL for why the server refuses the credential that offline agent `a` last used (a `Refusal`), or null. */
export const REFUSAL = `case when a.connected then null
  when (select bool_and(h.revoked_at is not null) from host_credentials h where h.host = a.host_credential) then 'host_revoked'
  when a.credential like 'cert:%' then (select 'certificate_denied' from denied_certificates where subject = substr(a.credential, 6))
  else (select case when e.revoked_at is not null then 'token_revoked'
    when e.expires_at <= now() and a.host_credential is null then 'token_expired' end
    from enrollment_tokens e where e.id = ${tokenId()}) end`;

/** SQL for the token ID of agent `a`, cast to a UUID so that the lookup uses the primary key. */
function tokenId(): string {
  return "case when a.credential like 'token:________-%' then substr(a.credential, 7)::uuid end";
}
