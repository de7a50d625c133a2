/** The address and credentials of a Git remote. */

export type GitRemoteSettings = {
  url: string;
  branch: string;
  /** `gitops.path`: only what lies at and below it is read. */
  path: string;
  /** Applies to each git process, including its helpers. */
  timeoutMs: number;
  /** A folder that no other process uses. */
  cloneDir: string;
  credentials?: GitCredentials | undefined;
};

export type GitCredentials = {
  /** Read at each fetch, so that a rotated token works at once. */
  token?: (() => Promise<string>) | undefined;
  /** Called when the remote rejects the token, so that a cached one is replaced. */
  forgetToken?: (() => void) | undefined;
  sshKeyFile?: string | undefined;
  knownHostsFile?: string | undefined;
};
/** A remote, and how long it may take. */
export type GitPeer = Pick<GitRemoteSettings, "url" | "timeoutMs" | "credentials">;
