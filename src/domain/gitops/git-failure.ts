/** Turns git's error messages (with `LC_ALL=C`) into advice, shown as the reason of `sync_failed`. */

const MISSING_BRANCH = /find remote ref|remote branch .* not found/i;
export const isMissingBranch = (said: string): boolean => MISSING_BRANCH.test(said);

const BAD_CREDENTIAL =
  /authentication failed|could not read (?:username|password)|returned error: 40[13]|invalid username or (?:password|token)/i;
/** Includes "repository not found", which is GitHub's response to a token without access. */
export const isAccessDenied = (said: string): boolean =>
  BAD_CREDENTIAL.test(said) || /repository .*not found/i.test(said);

/** The first match wins, so specific patterns come before general ones. */
const ADVICE: readonly [RegExp, string][] = [
  [
    /remote host identification has changed|host key for .* has changed/i,
    "the Git server's SSH host key differs from the one in gitops.credentials.knownHostsFile: " +
      "confirm the new key with the server's administrator, then replace the line",
  ],
  [
    /host key verification failed|no .* host key is known/i,
    "the Git server's SSH host key is not in gitops.credentials.knownHostsFile: add it " +
      "with ssh-keyscan, and confirm it with the server's administrator",
  ],
  [
    /unprotected private key|bad permissions|load key .*(?:invalid format|error in libcrypto|permission denied|no such file)|identity file .* not accessible|no such identity/i,
    "the key in gitops.credentials.sshKeyFile cannot be used: it must be a private key " +
      "without a passphrase, readable only by this account (mode 0600)",
  ],
  [
    /permission denied \(|too many authentication failures/i,
    "the Git server rejected the key in gitops.credentials.sshKeyFile: register its public key there, with read access",
  ],
  [
    BAD_CREDENTIAL,
    "the Git server rejected the credential: check " +
      "gitops.credentials.tokenFile, and that the token has read access to the " +
      "repository; if the host needs a user name, put it in gitops.url",
  ],
  [
    /certificate|unable to get local issuer/i,
    "the Git server's certificate is not trusted: set SSL_CERT_FILE or GIT_SSL_CAINFO to its CA in the worker's environment",
  ],
  [
    /returned error: 30\d|update url base from redirection|redirect/i,
    "the Git server redirects, and credentials are never sent across a redirect: set gitops.url to the final URL",
  ],
  [
    /no space left on device|disk quota exceeded|file too large/i,
    "the disk of gitops.cloneDir is full: free some space",
  ],
  [MISSING_BRANCH, "the branch does not exist, or the repository is empty: push a commit or correct gitops.branch"],
  [
    /not our ref|remote error: upload-pack|missing necessary objects/i,
    "the repository is corrupt, or was rewritten during the fetch: the next poll " +
      "retries; if the error persists, run git fsck on the repository",
  ],
  [
    /dubious ownership/i,
    "the repository is owned by an account other than the worker's: change its owner or the worker's account",
  ],
  [
    /repository .*not found|does not appear to be a git repository|not a git repository|returned error: 404|no such file or directory/i,
    "there is no repository at gitops.url, or the credential has no access to it",
  ],
  [
    /could not resolve|couldn't connect|failed to connect|connection (?:refused|timed out|reset|closed)|network is unreachable|no route to host|no answer within|operation too slow|early eof|hung up|unexpected disconnect|remote end closed|empty reply|broken pipe|bad pack header|unexpected eof|invalid index-pack output|premature end|incomplete|transfer closed|curl (?:18|56)|terminated|gnutls recv error|ssl_read|ssl_error_syscall/i,
    "the Git server is unreachable, or the connection was interrupted: check the network; the next poll retries",
  ],
];

/** Prefixes git's error message with advice. Undefined if the message is not recognized. */
export function explainGitFailure(said: string): string | undefined {
  const advice = ADVICE.find(([pattern]) => pattern.test(said))?.[1];
  return advice === undefined ? undefined : `${advice} (git: ${said})`;
}
