/** The address and credentials of a Git remote. */

export type GitRemoteSettings = {
  url: string;
  branch: string;
  /** `gitops.path`. Only files under this folder are read. */
  path: string;
  /** Applies to each git process, including its helpers. */
  timeoutMs: number;
  /** The folder in which each process creates its own clone. */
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
/** The settings that a single fetch needs. */
export type GitPeer = Pick<GitRemoteSettings, "url" | "timeoutMs" | "credentials">;
