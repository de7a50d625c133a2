/**
 * Maps git's error messages (in English, because of LC_ALL=C) to advice about myrctl's options. git-failure.ts does the
 * same for the server's configuration.
 */

/** The first match wins, so specific patterns come first. */
const ADVICE: readonly (readonly [RegExp, string])[] = [
  [/git cannot be (?:started|run)/, "Is git installed and on the PATH?"],
  [/no branch, tag or commit HEAD|find remote ref HEAD/, "Is the repository empty? Push a commit, or pass --ref."],
  [/no branch, tag or commit/, "--ref must be a branch, tag or commit of that repository."],
  [
    /there is no revision|is not a commit|returned no commit/,
    "Use a branch, tag or commit. A shallow clone lacks older commits: run git fetch --unshallow.",
  ],
  [
    /remote host identification has changed|host key verification failed|no .* host key is known/i,
    "The server's SSH host key is unknown or has changed. Run ssh-keyscan HOST > FILE, confirm the key with the server's operator, and pass --git-known-hosts-file FILE.",
  ],
  [
    /unprotected private key|bad permissions|load key |identity file/i,
    "--git-ssh-key-file needs a private key without a passphrase that only you can read (chmod 600).",
  ],
  [
    /permission denied \(|too many authentication failures/i,
    "Pass a private key with read access (--git-ssh-key-file FILE), or load one into your SSH agent.",
  ],
  [
    /authentication failed|could not read (?:username|password)|returned error: 40[13]|invalid username/i,
    "Pass a token with read access: --git-token-file FILE.",
  ],
  [
    /certificate|\bssl:|gnutls|tls connect/i,
    "Set GIT_SSL_CAINFO or SSL_CERT_FILE to the CA that signed the server's certificate.",
  ],
  [/redirect|returned error: 30\d/i, "The server sent a redirect. Use the final URL."],
  [
    /could(?:n't| not) (?:resolve|connect)|failed to connect|connection (?:refused|timed out|reset|closed)|unreachable|no answer within|too slow|hung up|unable to access/i,
    "Check that the host name is correct and reachable from here.",
  ],
  [/not a git repository/i, "Pass a folder inside a Git repository, or --git URL."],
  [/does not exist|not found|does not appear to be|no such file/i, "Check the URL and your read access."],
  [/no YAML file|is not a directory/, "--path must be the folder that contains the objects, like gitops.path."],
];

/** Returns an empty string if no pattern matches. */
export const adviceFor = (message: string): string => ADVICE.find(([said]) => said.test(message))?.[1] ?? "";
