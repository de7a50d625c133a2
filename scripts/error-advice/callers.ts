/** Cause and advice for the errors of requests, the server itself and its notifications. */

export const REQUESTS = {
  unauthenticated: {
    cause: "The token or session is missing, unknown, expired or revoked.",
    advice: "Sign in again, or have an admin create a token.",
  },
  forbidden: {
    cause: "The credential lacks a higher role, a global role, or a role on that fleet. The message says which.",
    advice: "Use a credential with the named role: see [access](access.md).",
  },
  not_found: {
    cause: "The name or path is wrong, or the object was deleted.",
    advice: "List the objects and check the spelling.",
  },
  invalid_request: {
    cause: "A parameter or the body is invalid.",
    advice: "Correct the fields listed in the message and in `issues`.",
  },
  reason_required: {
    cause: "This action requires a reason for the audit log.",
    advice: "Add `--reason`, or `reason` in the body.",
  },
  token_closed: {
    cause: "A new, deleted or revoked host presented a closed token.",
    advice: "Use another token, or run `myrctl tokens reopen NAME`.",
  },
  credential_in_use: {
    cause: "A second machine, such as a clone, presented a host's own credential.",
    advice: "Enroll that machine with an open token. If it replaces the host, delete the old host instead.",
  },
  token_watch_only: {
    cause: "A host tried to enroll with a watch-only token.",
    advice: "Use a token from `myrctl tokens create enrollment NAME`.",
  },
  already_exists: { cause: "The name is taken.", advice: "Choose another name." },
  token_has_created: {
    cause: "The API token created other tokens, and revoking it looks like a rotation or would lock out all admins.",
    advice: "Repeat the request with `created=keep` or `created=revoke`.",
  },
  login_link_invalid: {
    cause: "A sign-in link works once, for 15 minutes.",
    advice: "Sign in with an API token, or restart the quickstart or standalone mode in a terminal.",
  },
  login_link_not_local: {
    cause: "The link was opened from another machine.",
    advice: "Open it on the server's machine, or use an API token.",
  },
  sign_in_not_configured: {
    cause: "This replica has no `auth.oidc` section.",
    advice: "Use an API token, or [set up OIDC](../operate/authentication.md#sign-in-with-oidc).",
  },
  sign_in_unknown: {
    cause: "The sign-in expired, was used, or its cookie is missing.",
    advice: "Start again in one browser, at `server.publicUrl`.",
  },
  sign_in_refused: {
    cause: "The provider denied the request, or its response failed validation.",
    advice: "Try again; then check the client registration and both clocks.",
  },
  sign_in_no_role: {
    cause: "None of the user's groups maps to a role.",
    advice: "Check `auth.oidc.roles`, and that the provider sends the claim.",
  },
  sign_in_claim_omitted: {
    cause: "The provider sent a reference in place of the claim. Entra ID does so above 200 groups.",
    advice: "Use app roles with `auth.oidc.roleClaim: roles`, or limit the groups that the provider sends.",
  },
  sign_in_name_refused: {
    cause: "The user name is missing, unverified, reserved or used by another account.",
    advice: "Correct it at the provider, or change `auth.oidc.nameClaim`.",
  },
  identity_provider_unavailable: {
    cause: "The provider is unreachable or rejects this client.",
    advice: "Check issuer, client secret and CA; the log has the cause.",
  },
  cross_origin: {
    cause: "A request from another origin tried to make a change with a session cookie.",
    advice: "Open the web UI at `server.publicUrl`. Use API tokens in scripts.",
  },
  payload_too_large: {
    cause: "The request or agent message exceeds its limit.",
    advice: "Send less; upload archives with `myrctl artifacts upload`.",
  },
  malformed_request: {
    cause: "The bytes are not HTTP, for example TLS sent to a plain port.",
    advice: "Check the scheme and port in the client or proxy.",
  },
  headers_too_large: {
    cause: "The URL, cookies and other headers are too long.",
    advice: "Shorten the filters, or clear this site's cookies.",
  },
  unsupported_media_type: {
    cause: "This endpoint does not accept the body's media type or encoding.",
    advice: "Send the type given in the message.",
  },
  idempotency_key_reused: {
    cause: "One key was used for two different requests.",
    advice: "Generate a key for each distinct request.",
  },
  idempotency_in_progress: {
    cause: "A retry arrived before the original request finished.",
    advice: "Repeat it with the same key after the stated time.",
  },
  rate_limited: {
    cause: "A principal or address exceeded its request limit.",
    advice: "Wait for the stated time. Behind a proxy, check `server.trustedProxies`.",
  },
};

export const SERVER = {
  internal: {
    cause: "An unexpected failure, probably a bug.",
    advice: "Find the request ID in the server log and report that entry.",
  },
  database_unavailable: {
    cause: "PostgreSQL is down, unreachable, read-only, over a quota or out of connections.",
    advice:
      "Restore PostgreSQL. The servers reconnect automatically. A stop whose answer has `keptStop` [is repeated for you](../operate/troubleshooting.md#postgresql-is-down-or-cannot-write).",
  },
  database_full: {
    cause: "PostgreSQL cannot write. Standalone mode [releases its reserve](../operate/standalone.md#a-full-disk).",
    advice: "Free some space, and repeat the request. Never delete files in PostgreSQL's folder.",
  },
  temporal_unavailable: {
    cause: "Temporal is down or unreachable.",
    advice: "Follow the [runbook](../operate/troubleshooting.md#temporal-is-down).",
  },
  config_invalid: {
    cause: "A setting is unknown, missing or wrong.",
    advice: "Correct each listed issue: see [configuration](configuration.md).",
  },
  database_unsupported: {
    cause: "PostgreSQL is older than 14, or a pooler shares its sessions between clients.",
    advice:
      "Upgrade PostgreSQL, or connect directly or in session mode: see [PostgreSQL](../operate/server.md#postgresql).",
  },
  schema_too_new: {
    cause: "A release two or more ahead has migrated this database.",
    advice: "Run that release or the one before it: see [upgrade](../operate/upgrade.md#going-back).",
  },
  restore_refused: {
    cause: "A precondition of this restore step is not met.",
    advice: "Do what the message says and repeat [the step](../operate/backup.md#restore-the-database).",
  },
  sync_failed: {
    cause: "The server could not fetch the branch. The last snapshot stays applied.",
    advice: "Check URL, branch and credentials; see `myrctl gitops status`.",
  },
  git_not_configured: {
    cause: "The server only watches collectors.",
    advice: "Create a repository with `myrctl init`, and give it to the server.",
  },
  webhook_not_configured: {
    cause: "The webhook is off without a secret.",
    advice: "Set `gitops.webhookSecretFile`, or rely on polling.",
  },
};

export const NOTIFICATIONS = {
  notification_refused: {
    cause: "The receiver rejected the message permanently.",
    advice: "Correct its address or credential, then `myrctl notifications resend ID`.",
  },
  notification_unreachable: {
    cause: "The receiver is down or busy.",
    advice: "It is retried. Check with `myrctl notifications test NAME`.",
  },
  notification_target_broken: {
    cause: "The worker cannot use the receiver's settings or secret.",
    advice: "Correct the [receiver](../guides/notifications.md) on every worker.",
  },
  notification_recipients_refused: {
    cause: "The mail server rejected some addresses.",
    advice: "Find them in its log and correct the recipients.",
  },
  notification_given_up: {
    cause: "Delivery was abandoned for the reason in the message.",
    advice: "Repair the receiver, then `myrctl notifications resend ID`.",
  },
};
