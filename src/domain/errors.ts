/**
 * The error catalog. Codes are stable. `status` is the HTTP status. `handling` controls retries ("halt": retrying does
 * not help, "retry": it may, "wait": the error clears at a known time or after a user acts). `tell` is who needs to
 * act. A test checks that docs/reference/errors.md lists exactly these codes.
 */
import type { MissingRole } from "./access/roles.ts";

type Entry = {
  status: number;
  handling: "halt" | "retry" | "wait";
  tell: "caller" | "operator" | "nobody";
  says: (detail: never) => string;
};

export const ERRORS = {
  // --- callers
  unauthenticated: { status: 401, handling: "halt", tell: "caller", says: () => "a valid credential is required" },
  forbidden: {
    status: 403,
    handling: "halt",
    tell: "caller",
    says: (d: { need: string; have: string; where?: string; missing: MissingRole }) =>
      d.where === undefined
        ? `this action requires the ${d.need} role, but the credential has the ${d.have} role`
        : `this action requires the ${d.need} role ${d.where}, but the credential has: ${d.have}`,
  },
  not_found: {
    status: 404,
    handling: "halt",
    tell: "caller",
    says: (d: { what: string }) => `${d.what} does not exist`,
  },
  invalid_request: { status: 400, handling: "halt", tell: "caller", says: (d: { message: string }) => d.message },
  reason_required: {
    status: 400,
    handling: "halt",
    tell: "caller",
    says: (d: { action: string }) => `${d.action} requires a reason: send {"reason": "…"}`,
  },
  already_exists: {
    status: 409,
    handling: "halt",
    tell: "caller",
    says: (d: { what: string }) => `${d.what} already exists`,
  },
  token_has_created: {
    status: 409,
    handling: "halt",
    tell: "caller",
    says: (d: { token: string; because: string; created: string }) =>
      `${d.token} is not revoked yet, because that would also revoke ${d.created}, and ${d.because}; add --created keep, or --created revoke if it has leaked`,
  },
  token_closed: {
    status: 403,
    handling: "halt",
    tell: "caller",
    says: (d: { name: string }) => `enrollment token ${d.name} is closed to new hosts; use another token, or reopen it`,
  },
  credential_in_use: {
    status: 403,
    handling: "halt",
    tell: "caller",
    says: (d: { name: string }) =>
      `this host credential of token ${d.name} serves another host or collector; run myriarch-updater enroll with an open token`,
  },
  token_watch_only: {
    status: 403,
    handling: "halt",
    tell: "caller",
    says: (d: { name: string }) =>
      `enrollment token ${d.name} is limited to watching; to manage this host, use a token without that limit`,
  },
  login_link_invalid: {
    status: 403,
    handling: "halt",
    tell: "caller",
    says: () => "the login link is unknown, already used or older than 15 minutes; restart the server to get a new one",
  },
  login_link_not_local: {
    status: 403,
    handling: "halt",
    tell: "caller",
    says: () => "a login link works only on the server's own machine; from other machines, sign in with an API token",
  },
  sign_in_not_configured: {
    status: 404,
    handling: "halt",
    tell: "caller",
    says: () => "OIDC sign-in is not configured (auth.oidc); sign in with an API token",
  },
  sign_in_unknown: {
    status: 400,
    handling: "halt",
    tell: "caller",
    says: () =>
      "this sign-in was started in another browser, is already complete, or is older than 10 minutes; sign in again",
  },
  sign_in_refused: {
    status: 403,
    handling: "halt",
    tell: "caller",
    says: (d: { because: string }) => `sign-in failed: ${d.because}; try again, or contact an admin`,
  },
  sign_in_no_role: {
    status: 403,
    handling: "halt",
    tell: "caller",
    says: (d: { name: string; claim: string }) =>
      `you are authenticated as ${d.name}, but your ${d.claim} claim maps to no role; ask an admin to add you to a group listed in auth.oidc.roles`,
  },
  sign_in_claim_omitted: {
    status: 403,
    handling: "halt",
    tell: "caller",
    says: (d: { name: string; claim: string }) =>
      `you are authenticated as ${d.name}, but the identity provider left out your ${d.claim} claim, usually because you are in too many groups; ask an admin to use app roles, or to send only the groups that are assigned to this application`,
  },
  sign_in_name_refused: {
    status: 403,
    handling: "halt",
    tell: "caller",
    says: (d: { because: string }) => `you cannot sign in with this user name: ${d.because}; contact an admin`,
  },
  identity_provider_unavailable: {
    status: 503,
    handling: "retry",
    tell: "operator",
    says: (d: { because: string }) =>
      `the identity provider is unavailable (${d.because}); existing sessions and API tokens still work; try again later`,
  },
  cross_origin: {
    status: 403,
    handling: "halt",
    tell: "caller",
    says: () =>
      "cross-origin request rejected: a session works only from this server's web UI; use an API token for automation",
  },
  payload_too_large: {
    status: 413,
    handling: "halt",
    tell: "caller",
    says: (d: { maxBytes: number }) => `the request body is larger than ${d.maxBytes} bytes`,
  },
  malformed_request: {
    status: 400,
    handling: "halt",
    tell: "caller",
    says: () => "the request is not valid HTTP",
  },
  headers_too_large: {
    status: 431,
    handling: "halt",
    tell: "caller",
    says: () => "the URL and headers together exceed 16 KiB; use shorter filters",
  },
  unsupported_media_type: {
    status: 415,
    handling: "halt",
    tell: "caller",
    says: (d: { want: string }) => `unsupported media type or encoding; send ${d.want}`,
  },
  idempotency_key_reused: {
    status: 422,
    handling: "halt",
    tell: "caller",
    says: () =>
      "this Idempotency-Key was used for a different request in the last 24 hours; nothing was changed; use a new key",
  },
  idempotency_in_progress: {
    status: 409,
    handling: "wait",
    tell: "caller",
    says: (d: { retryAfterS: number }) =>
      `the first request with this Idempotency-Key is still in progress; retry with the same key in ${d.retryAfterS} s`,
  },
  rate_limited: {
    status: 429,
    handling: "wait",
    tell: "caller",
    says: (d: { retryAfterS: number }) => `too many requests; try again in ${d.retryAfterS} s`,
  },
  internal: {
    status: 500,
    handling: "retry",
    tell: "operator",
    says: () => "internal server error; search the server log for this request ID",
  },
  database_unavailable: {
    status: 503,
    handling: "retry",
    tell: "operator",
    says: () =>
      "the database is unavailable or cannot write, so the request may have had no effect; repeat it when the database is back",
  },
  database_full: {
    status: 503,
    handling: "retry",
    tell: "operator",
    says: () => "the database's disk is full, so the request may have had no effect; free some space and repeat it",
  },
  temporal_unavailable: {
    status: 503,
    handling: "retry",
    tell: "operator",
    says: () => "the Temporal server is unavailable; work resumes when it is back",
  },
  // --- agents
  malformed_message: {
    status: 400,
    handling: "halt",
    tell: "operator",
    says: (d: { because: string }) => `invalid OpAMP message: ${d.because}`,
  },
  too_many_messages: {
    status: 429,
    handling: "wait",
    tell: "operator",
    says: () => "connection closed: the agent sends messages faster than the server can process them",
  },
  reader_too_slow: {
    status: 408,
    handling: "wait",
    tell: "operator",
    says: () => "connection closed: the agent is not reading the server's messages",
  },
  message_too_slow: {
    status: 408,
    handling: "wait",
    tell: "operator",
    says: () => "connection closed: timed out waiting for the rest of a message",
  },
  server_busy: {
    status: 503,
    handling: "wait",
    tell: "nobody",
    says: (d: { retryAfterS: number }) => `too many agents are connecting; try again in ${d.retryAfterS} s`,
  },
  // --- configuration of our own programs
  config_invalid: {
    status: 500,
    handling: "halt",
    tell: "operator",
    says: (d: { issues: string }) => `the configuration is not valid:\n${d.issues}`,
  },
  // --- upgrade and restore
  database_unsupported: {
    status: 500,
    handling: "halt",
    tell: "operator",
    says: (d: { because: string }) => `cannot use this database: ${d.because}`,
  },
  schema_too_new: {
    status: 500,
    handling: "halt",
    tell: "operator",
    says: (d: { ahead: number }) =>
      `the database schema is ${d.ahead} releases ahead of this program, which supports one; run a newer release, or restore a backup made before the upgrade`,
  },
  restore_refused: {
    status: 409,
    handling: "halt",
    tell: "operator",
    says: (d: { because: string }) => `after-restore cannot continue: ${d.because}`,
  },
  // --- Git
  sync_failed: {
    status: 502,
    handling: "retry",
    tell: "operator",
    says: (d: { message: string }) => `the repository could not be read: ${d.message}`,
  },
  git_not_configured: {
    status: 409,
    handling: "halt",
    tell: "caller",
    says: () => "the server has no Git repository; restart myriarchd standalone with --git URL, or set gitops.url",
  },
  webhook_not_configured: {
    status: 404,
    handling: "halt",
    tell: "caller",
    says: () => "no webhook secret is configured",
  },
  // --- controls
  control_conflict: {
    status: 409,
    handling: "halt",
    tell: "caller",
    says: (d: { control: string; because: string }) => `${d.control} is not possible: ${d.because}`,
  },
  service_loss_not_accepted: {
    status: 409,
    handling: "halt",
    tell: "caller",
    says: (d: { because: string }) => `resume is refused: ${d.because}`,
  },
  control_unanswered: {
    status: 503,
    handling: "retry",
    tell: "caller",
    says: (d: { control: string; isRecorded?: boolean }) =>
      d.isRecorded === true
        ? `the ${d.control} request is recorded, but rollouts wait until Temporal and a worker are available; it is safe to retry`
        : `no worker responded to the ${d.control} request in time, so it may take effect later or not at all; check Temporal and the workers; it is safe to retry`,
  },
  // --- version choices
  no_version_choice: {
    status: 409,
    handling: "halt",
    tell: "caller",
    says: (d: { fleet: string; says: string; place: string }) =>
      `fleet ${d.fleet} does not allow a version choice: Git ${d.says} (${d.place}); commit the version, or add version.choice with a range or a list`,
  },
  version_not_allowed: {
    status: 422,
    handling: "halt",
    tell: "caller",
    says: (d: { fleet: string; version: string; allowed: string }) =>
      `version ${d.version} is not allowed for fleet ${d.fleet}: Git allows ${d.allowed}`,
  },
  version_revoked: {
    status: 409,
    handling: "halt",
    tell: "caller",
    says: (d: { release: string; by: string; reason: string }) =>
      `${d.release} was revoked by ${d.by}: ${d.reason}; choose another version, or unrevoke it`,
  },
  // --- offers (why a target cannot be offered)
  updater_missing: {
    status: 409,
    handling: "wait",
    tell: "operator",
    says: (d: { host: string }) => `${d.host} has no linked updater`,
  },
  updater_mismatch: {
    status: 409,
    handling: "wait",
    tell: "operator",
    says: (d: { host: string; because: string }) => `the updater on ${d.host} cannot be linked: ${d.because}`,
  },
  wrong_distribution: {
    status: 409,
    handling: "wait",
    tell: "operator",
    says: (d: { want: string; have: string }) => `the fleet specifies ${d.want}, but the host runs ${d.have}`,
  },
  unsupported_platform: {
    status: 409,
    handling: "wait",
    tell: "operator",
    says: (d: { platform: string }) => `no archive exists for platform ${d.platform}`,
  },
  capability_off: {
    status: 409,
    handling: "wait",
    tell: "operator",
    says: (d: { capability: string }) => `the agent does not report the capability ${d.capability}`,
  },
  downgrade_not_allowed: {
    status: 409,
    handling: "wait",
    tell: "operator",
    says: (d: { from: string; to: string }) => `the fleet does not allow a downgrade from ${d.from} to ${d.to}`,
  },
  version_not_semver: {
    status: 409,
    handling: "wait",
    tell: "operator",
    says: (d: { from: string; to: string }) =>
      `the reported version ${d.from} is not a semantic version, so ${d.to} could be a downgrade`,
  },
  no_way_back: {
    status: 409,
    handling: "halt",
    tell: "operator",
    says: (d: { version: string }) => `the server has no signed archive of ${d.version}`,
  },
  destination_not_allowed: {
    status: 409,
    handling: "halt",
    tell: "operator",
    says: (d: { because: string }) => d.because,
  },
  render_failed: {
    status: 409,
    handling: "wait",
    tell: "operator",
    says: (d: { message: string }) => `the configuration failed to render: ${d.message}`,
  },
  incompatible: {
    status: 409,
    handling: "wait",
    tell: "operator",
    says: (d: { host: string; missing: string }) => `the collector on ${d.host} has no ${d.missing}`,
  },
  // --- executors
  executor_unusable: {
    status: 409,
    handling: "wait",
    tell: "operator",
    says: (d: { executor: string; because: string }) => `executor ${d.executor} cannot be used: ${d.because}`,
  },
  executor_refused: {
    status: 502,
    handling: "halt",
    tell: "operator",
    says: (d: { executor: string; because: string }) => `executor ${d.executor} rejected the request: ${d.because}`,
  },
  executor_unreachable: {
    status: 502,
    handling: "retry",
    tell: "operator",
    says: (d: { executor: string; because: string }) => `executor ${d.executor} is unreachable: ${d.because}`,
  },
  executor_host_unknown: {
    status: 409,
    handling: "halt",
    tell: "operator",
    says: (d: { executor: string; host: string; because: string }) =>
      `executor ${d.executor} cannot reach ${d.host}: ${d.because}`,
  },
  executor_job_failed: {
    status: 502,
    handling: "halt",
    tell: "operator",
    says: (d: { executor: string; job: string; because: string }) => `${d.job} of ${d.executor} ${d.because}`,
  },
  // --- commands to one agent
  host_is_watched: {
    status: 409,
    handling: "halt",
    tell: "caller",
    says: (d: { host: string }) => `${d.host} is only watched, so Myriarch never changes it`,
  },
  not_supported: {
    status: 409,
    handling: "halt",
    tell: "caller",
    says: (d: { host: string; capability: string }) => `${d.host} does not report the capability ${d.capability}`,
  },
  agent_not_connected: {
    status: 409,
    handling: "wait",
    tell: "caller",
    says: (d: { host: string }) => `${d.host} is not connected; try again after it reconnects`,
  },
  attempt_in_flight: {
    status: 409,
    handling: "wait",
    tell: "caller",
    says: (d: { host: string; because: string }) => `an update of ${d.host} is in progress: ${d.because}`,
  },
  host_request_failed: {
    status: 409,
    handling: "halt",
    tell: "caller",
    says: (d: { action: string; host: string; because: string }) => `cannot ${d.action} ${d.host}: ${d.because}`,
  },
  command_unanswered: {
    status: 503,
    handling: "retry",
    tell: "caller",
    says: (d: { host: string }) => `the command for ${d.host} timed out; it is safe to retry`,
  },
  // --- artifacts
  artifact_incomplete: {
    status: 422,
    handling: "halt",
    tell: "operator",
    says: (d: { asset: string; missing: string }) =>
      `release too old, incomplete or not built for this platform: ${d.missing} of ${d.asset} does not exist`,
  },
  artifact_unreachable: {
    status: 502,
    handling: "retry",
    tell: "operator",
    says: (d: { url: string; message: string }) => `could not read ${d.url}: ${d.message}`,
  },
  release_index_missing: {
    status: 502,
    handling: "halt",
    tell: "operator",
    says: (d: { url: string; status: number }) =>
      `${d.url} returned HTTP ${d.status} instead of a release list; set releasesFeedUrl to a releases API, a feed or a directory listing, give a private one a token, or set artifacts.discoverEvery to 0`,
  },
  release_index_refused: {
    status: 502,
    handling: "halt",
    tell: "operator",
    says: (d: { url: string; status: number }) => `${d.url} refused the configured credentials (HTTP ${d.status})`,
  },
  release_index_rate_limited: {
    status: 502,
    handling: "retry",
    tell: "operator",
    says: (d: { url: string; until: string }) => `the rate limit of ${d.url} is used up until ${d.until}`,
  },
  release_index_malformed: {
    status: 502,
    handling: "halt",
    tell: "operator",
    says: (d: { url: string; because: string }) => `${d.url} is not a release list: ${d.because}`,
  },
  artifact_too_large: {
    status: 422,
    handling: "halt",
    tell: "operator",
    says: (d: { maxBytes: number }) => `the archive is larger than ${d.maxBytes} bytes`,
  },
  digest_mismatch: {
    status: 422,
    handling: "halt",
    tell: "operator",
    says: (d: { want: string; got: string }) =>
      `checksum mismatch: the archive has SHA-256 ${d.got}, expected ${d.want}`,
  },
  checksum_malformed: {
    status: 422,
    handling: "halt",
    tell: "operator",
    says: (d: { asset: string }) => `the checksum file of ${d.asset} does not begin with 64 hexadecimal characters`,
  },
  not_replicated: {
    status: 409,
    handling: "wait",
    tell: "operator",
    says: (d: { have: number; want: number }) => `${d.have} of ${d.want} copies exist`,
  },
  download_refused: {
    status: 403,
    handling: "halt",
    tell: "operator",
    says: (d: { because: string }) => `download token rejected: ${d.because}`,
  },
  downloads_busy: {
    status: 503,
    handling: "wait",
    tell: "nobody",
    says: (d: { retryAfterS: number }) => `too many concurrent downloads; try again in ${d.retryAfterS} s`,
  },
  // --- depots
  depot_generation: {
    status: 409,
    handling: "halt",
    tell: "nobody",
    says: (d: { sent: number; current: number }) =>
      `generation conflict: the request has generation ${d.sent}, but the depot is at ${d.current}`,
  },
  depot_set: {
    status: 409,
    handling: "halt",
    tell: "nobody",
    says: (d: { sent: string; current: string; generation: number }) =>
      `artifact set conflict: the request is for set ${d.sent.slice(0, 12)}, but the depot has ${d.current.slice(0, 12)} at generation ${d.generation}`,
  },
  depot_epoch: {
    status: 409,
    handling: "halt",
    tell: "operator",
    says: (d: { sent: string; current: string }) =>
      `epoch mismatch: the request has epoch ${d.sent}, but the depot belongs to ${d.current}`,
  },
  depot_no_config: {
    status: 400,
    handling: "retry",
    tell: "nobody",
    says: () => "the depot has no artifact configuration yet",
  },
  depot_config_unreadable: {
    status: 503,
    handling: "halt",
    tell: "operator",
    says: (d: { path: string }) =>
      `the artifact configuration at ${d.path} is unreadable; if the depot's files belong to this installation, run myrctl depots adopt NODE --reason TEXT`,
  },
  depot_unwanted: {
    status: 400,
    handling: "halt",
    tell: "nobody",
    says: (d: { digest: string }) => `${d.digest} is not in the depot's artifact configuration`,
  },
  depot_held: {
    status: 400,
    handling: "halt",
    tell: "operator",
    says: (d: { digests: string; count: number }) =>
      `the configuration would remove ${d.count} pinned artifacts (${d.digests}); list them in "released" to confirm`,
  },
  depot_cancelled: { status: 409, handling: "halt", tell: "nobody", says: () => "the transfer was canceled" },
  depot_full: { status: 507, handling: "retry", tell: "operator", says: () => "no disk has enough free space" },
  depot_no_disk: { status: 503, handling: "retry", tell: "operator", says: () => "no disk is usable" },
  depot_busy: { status: 429, handling: "wait", tell: "nobody", says: () => "all transfer slots are in use" },
  depot_removal_unsafe: {
    status: 409,
    handling: "halt",
    tell: "caller",
    says: (d: { node: string; because: string }) =>
      `cannot safely remove depot ${d.node}: ${d.because}; drain it instead, or force the removal with a reason`,
  },
  depot_source_refused: {
    status: 403,
    handling: "halt",
    tell: "operator",
    says: (d: { origin: string }) => `${d.origin} is not a registered depot`,
  },
  depot_source_failed: {
    status: 500,
    handling: "retry",
    tell: "nobody",
    says: (d: { message: string }) => `could not read from the source depot: ${d.message}`,
  },
  depot_digest_mismatch: {
    status: 400,
    handling: "retry",
    tell: "operator",
    says: (d: { want: string; got: string }) =>
      `checksum mismatch: the received data has SHA-256 ${d.got}, expected ${d.want}`,
  },
  depot_short_body: {
    status: 400,
    handling: "retry",
    tell: "nobody",
    says: (d: { want: number; got: number }) => `the transfer ended after ${d.got} of ${d.want} bytes`,
  },
  depot_offset: {
    status: 409,
    handling: "retry",
    tell: "nobody",
    says: (d: { sent: number; have: number }) =>
      `the request body starts at byte ${d.sent}, but the depot has ${d.have} bytes`,
  },
  depot_config_needed: {
    status: 428,
    handling: "halt",
    tell: "nobody",
    says: () => "the depot does not have this configuration yet; send the full list",
  },
  depot_io: {
    status: 500,
    handling: "retry",
    tell: "operator",
    says: (d: { message: string }) => `the operation failed on every disk: ${d.message}`,
  },
  depot_stopping: { status: 503, handling: "retry", tell: "nobody", says: () => "the depot is stopping" },
  depot_unreachable: {
    status: 502,
    handling: "retry",
    tell: "nobody",
    says: (d: { url: string; message: string }) => `the depot at ${d.url} is unreachable: ${d.message}`,
  },
  artifact_revoked: {
    status: 409,
    handling: "wait",
    tell: "operator",
    says: (d: { reason: string }) => `the release was revoked: ${d.reason}`,
  },
  artifact_redirect_refused: {
    status: 502,
    handling: "halt",
    tell: "operator",
    says: (d: { url: string; because: string }) => `refused to follow a redirect to ${d.url}: ${d.because}`,
  },
  artifact_changed: {
    status: 409,
    handling: "halt",
    tell: "operator",
    says: (d: { asset: string; distribution: string; version: string; digests: string }) =>
      `${d.asset} is validly signed, but was verified earlier with a different checksum; if its publisher has replaced it, an admin can run myrctl releases accept ${d.distribution} ${d.version} --sha256 ${d.digests} --reason TEXT`,
  },
  artifact_offered: {
    status: 409,
    handling: "wait",
    tell: "caller",
    says: (d: { asset: string; offers: number }) =>
      `${d.asset} cannot be replaced while hosts are installing it (open offers: ${d.offers}); pause their rollouts, and try again when they have finished`,
  },
  artifact_unavailable: {
    status: 503,
    handling: "wait",
    tell: "operator",
    says: (d: { retryAfterS: number }) => `no depot can serve the archive now; try again in ${d.retryAfterS} s`,
  },
  no_source: {
    status: 503,
    handling: "wait",
    tell: "nobody",
    says: (d: { sha256: string }) => `no depot has ${d.sha256} yet`,
  },
  no_staging_here: {
    status: 503,
    handling: "wait",
    tell: "operator",
    says: () =>
      "this replica cannot accept uploads: no running worker shares its artifacts.stagingDir; use a replica that has one, or start one",
  },
  upload_no_room: {
    status: 507,
    handling: "halt",
    tell: "caller",
    says: (d: { because: string }) => `not enough space for the upload: ${d.because}`,
  },
  upload_offset: {
    status: 409,
    handling: "retry",
    tell: "caller",
    says: (d: { asset: string; received: number }) =>
      `wrong offset: the server has ${d.received} bytes of ${d.asset}; resume from there`,
  },
  upload_cut: {
    status: 400,
    handling: "retry",
    tell: "caller",
    says: (d: { because: string }) =>
      `the upload was interrupted (${d.because}); the received data is kept; open the upload again to resume`,
  },
  upload_refused: {
    status: 422,
    handling: "halt",
    tell: "caller",
    says: (d: { asset: string; code: string; because: string }) => `${d.asset} was rejected: ${d.because} (${d.code})`,
  },
  upload_busy: {
    status: 409,
    handling: "retry",
    tell: "caller",
    says: (d: { asset: string }) => `another request is uploading ${d.asset}; try again when it finishes`,
  },
  upload_unfinished: {
    status: 409,
    handling: "halt",
    tell: "caller",
    says: (d: { missing: string }) =>
      `the upload is incomplete: ${d.missing} is missing; open the upload again to resume`,
  },
  release_needed: {
    status: 409,
    handling: "wait",
    tell: "caller",
    says: (d: { release: string; users: string }) => `${d.release} is still in use: ${d.users}`,
  },
  staging_unwritable: {
    status: 507,
    handling: "retry",
    tell: "operator",
    says: (d: { code: string }) =>
      `a worker cannot write to artifacts.stagingDir (${d.code}); free up space or fix the permissions`,
  },
  staging_gone: {
    status: 503,
    handling: "retry",
    tell: "nobody",
    says: (d: { sha256: string }) => `the staged copy of ${d.sha256} is no longer on this host`,
  },
  // --- signatures: one code per verification rule
  signature_missing: { status: 422, handling: "halt", tell: "operator", says: () => "the artifact has no signature" },
  signature_legacy: {
    status: 422,
    handling: "halt",
    tell: "operator",
    says: () => "legacy signature format not supported (needs online Rekor)",
  },
  bundle_malformed: {
    status: 422,
    handling: "halt",
    tell: "operator",
    says: (d: { message: string }) => `not a Sigstore bundle: ${d.message}`,
  },
  bundle_not_message_signature: {
    status: 422,
    handling: "halt",
    tell: "operator",
    says: () => "the bundle is not a message signature; attestations are not accepted",
  },
  bundle_no_certificate: {
    status: 422,
    handling: "halt",
    tell: "operator",
    says: () => "the bundle has no signing certificate",
  },
  bundle_oversized: {
    status: 422,
    handling: "halt",
    tell: "operator",
    says: (d: { what: string; max: number }) => `the bundle has more than ${d.max} ${d.what}`,
  },
  bundle_digest_mismatch: {
    status: 422,
    handling: "halt",
    tell: "operator",
    says: () => "the bundle signs a different file",
  },
  bundle_entry_mismatch: {
    status: 422,
    handling: "halt",
    tell: "operator",
    says: () => "the transparency log entry is for a different certificate",
  },
  bundle_no_log_entry: {
    status: 422,
    handling: "halt",
    tell: "operator",
    says: () => "the bundle has no transparency log entry",
  },
  bundle_no_certificate_timestamp: {
    status: 422,
    handling: "halt",
    tell: "operator",
    says: () => "the certificate has no signed certificate timestamp",
  },
  bundle_no_timestamp: {
    status: 422,
    handling: "halt",
    tell: "operator",
    says: () => "the bundle has no proof of signing time: no signed log time and no timestamp",
  },
  bundle_key_unsupported: {
    status: 422,
    handling: "halt",
    tell: "operator",
    says: (d: { key: string }) => `only ECDSA P-256 with SHA-256 is accepted; the signing key is ${d.key}`,
  },
  bundle_untrusted: {
    status: 422,
    handling: "halt",
    tell: "operator",
    says: (d: { message: string }) => `signature verification failed: ${d.message}`,
  },
  identity_mismatch: {
    status: 422,
    handling: "halt",
    tell: "operator",
    says: (d: { identity: string }) => `the signer ${d.identity} is not accepted`,
  },
  identity_version_mismatch: {
    status: 422,
    handling: "halt",
    tell: "operator",
    says: (d: { identity: string; version: string }) =>
      `the signer ${d.identity} signed a release other than v${d.version}`,
  },
  identity_repository_mismatch: {
    status: 422,
    handling: "halt",
    tell: "operator",
    says: () => "the signing workflow ran in a different repository than the one in its identity",
  },
  key_mismatch: {
    status: 422,
    handling: "halt",
    tell: "operator",
    says: () => "the bundle is not signed by any of the accepted public keys",
  },
  statement_missing: {
    status: 422,
    handling: "halt",
    tell: "operator",
    says: (d: { because: string }) => `the bundle has no release statement: ${d.because}`,
  },
  statement_release_mismatch: {
    status: 422,
    handling: "halt",
    tell: "operator",
    says: (d: { signed: string; expected: string }) => `the archive was signed as ${d.signed}, not as ${d.expected}`,
  },
  identity_pattern_refused: {
    status: 422,
    handling: "halt",
    tell: "operator",
    says: (d: { because: string }) => `invalid identity pattern: ${d.because}`,
  },
  issuer_mismatch: {
    status: 422,
    handling: "halt",
    tell: "operator",
    says: (d: { issuer: string }) => `the certificate's OIDC issuer is not accepted: ${d.issuer}`,
  },
  trusted_root_unreadable: {
    status: 422,
    handling: "halt",
    tell: "operator",
    says: (d: { message: string }) => `the trusted root cannot be used: ${d.message}`,
  },
  // --- notifications
  notification_refused: {
    status: 502,
    handling: "halt",
    tell: "operator",
    says: (d: { target: string; because: string }) =>
      `notification target ${d.target} rejected the message: ${d.because}`,
  },
  notification_unreachable: {
    status: 502,
    handling: "retry",
    tell: "operator",
    says: (d: { target: string; because: string }) =>
      `delivery to notification target ${d.target} failed: ${d.because}`,
  },
  notification_target_broken: {
    status: 500,
    handling: "retry",
    tell: "operator",
    says: (d: { target: string; because: string }) => `notification target ${d.target} cannot be used: ${d.because}`,
  },
  notification_recipients_refused: {
    status: 502,
    handling: "halt",
    tell: "operator",
    says: (d: { target: string; refused: number; of: number }) =>
      `the mail server of ${d.target} rejected ${d.refused} of ${d.of} recipients and accepted the others`,
  },
  notification_given_up: {
    status: 502,
    handling: "halt",
    tell: "operator",
    says: (d: { target: string; because: string }) =>
      `gave up on delivery to notification target ${d.target}: ${d.because}`,
  },
} as const satisfies Record<string, Entry>;

export type ErrorCode = keyof typeof ERRORS;
export type DetailOf<C extends ErrorCode> = Parameters<(typeof ERRORS)[C]["says"]> extends [infer D] ? D : undefined;

/** An error with a stable code. Its message is shown to users and never contains a secret. `cause` is only logged. */
export class Failure<C extends ErrorCode = ErrorCode> extends Error {
  override readonly name = "Failure";
  readonly code: C;
  readonly detail: DetailOf<C>;
  constructor(code: C, detail: DetailOf<C>, cause?: unknown) {
    super((ERRORS[code].says as (d: unknown) => string)(detail), cause === undefined ? undefined : { cause });
    this.code = code;
    this.detail = detail;
  }
  get status(): number {
    return ERRORS[this.code].status;
  }
  get handling(): Entry["handling"] {
    return ERRORS[this.code].handling;
  }
}

/** Makes a failure to throw. Codes without detail take `undefined`. */
export function failure<C extends ErrorCode>(code: C, detail: DetailOf<C>, cause?: unknown): Failure<C> {
  return new Failure(code, detail, cause);
}

export function isFailure(error: unknown): error is Failure {
  return error instanceof Failure;
}
