/** Installation tokens of a GitHub App. Each is limited to one repository and one permission, and stays in memory. */
import { createPrivateKey, sign, type KeyObject } from "node:crypto";
import { z } from "zod";
import type { GitHubApp } from "../../domain/config/git-host.ts";
import { describeSecret, type Secret } from "../../domain/config/secret.ts";
import { callGitHost, GitHostError } from "./http.ts";

export type HostDeps = { secretOf: (secret: Secret) => Promise<string>; now: () => Date };
export type TokenSource = {
  token: () => Promise<string>;
  /** Call it when the host has rejected the token. */
  forgetToken?: () => void;
};
type Permission = { contents: "read" } | { statuses: "write" };
type Grant = { token: string; expiresMs: number };

const MINUTE_MS = 60_000;
/** A token lasts an hour. Renewing it early, in the background, keeps fetches working through an outage of the API. */
const RENEW_AFTER_MS = 10 * MINUTE_MS;
const EXPIRY_MARGIN_MS = 2 * MINUTE_MS;
export const NOT_AN_APP_KEY = "is not an RSA private key in PEM format; use the .pem file from the App's settings";

export function createAppTokens(app: GitHubApp, permission: Permission, deps: HostDeps): TokenSource {
  const nowMs = (): number => deps.now().getTime();
  let grant: Grant | undefined;
  let renewing: Promise<Grant> | undefined;
  let renewAtMs = 0;
  let limited: { error: GitHostError; untilMs: number } | undefined;

  const renew = async (): Promise<Grant> => {
    if (limited !== undefined && nowMs() < limited.untilMs) throw limited.error;
    renewAtMs = nowMs() + RENEW_AFTER_MS;
    try {
      return (grant = await requestToken(app, permission, deps));
    } catch (cause) {
      if (!(cause instanceof GitHostError)) throw cause;
      const error = explained(app, permission, cause);
      limited = { error, untilMs: nowMs() + Math.min(error.refusal.waitMs ?? 0, 60 * MINUTE_MS) };
      throw error;
    }
  };
  const renewOnce = (): Promise<Grant> => (renewing ??= renew().finally(() => (renewing = undefined)));
  return {
    token: async () => {
      if (grant === undefined || nowMs() >= grant.expiresMs - EXPIRY_MARGIN_MS) return (await renewOnce()).token;
      // A lasting failure surfaces when the token expires.
      if (nowMs() >= renewAtMs) renewOnce().catch(() => undefined);
      return grant.token;
    },
    forgetToken: () => void (grant = undefined),
  };
}

const installationBody = z.object({ id: z.int() });
const tokenBody = z.object({ token: z.string().min(1), expires_at: z.iso.datetime({ offset: true }) });

async function requestToken(app: GitHubApp, permissions: Permission, { secretOf, now }: HostDeps): Promise<Grant> {
  const key = readAppKey(await secretOf(app.privateKey));
  if (key === undefined)
    throw new GitHostError({ kind: "denied", message: `${describeSecret(app.privateKey)} ${NOT_AN_APP_KEY}` });
  const { url, repository } = app.api;
  const jwt = signJwt(app.id, key, now());
  const call = async <T>(schema: z.ZodType<T>, path: string, body?: object): Promise<T> => {
    const parsed = schema.safeParse(await callGitHost({ url: `${url}${path}`, token: jwt, body, now }));
    if (parsed.success) return parsed.data;
    throw new GitHostError({ kind: "denied", message: `unexpected response from ${path}; check gitops.apiUrl` });
  };
  // Looked up each time, because reinstalling the App changes the ID.
  const { id } = await call(installationBody, `/repos/${repository}/installation`);
  const scope = { repositories: repository.split("/").slice(1), permissions };
  const { token, expires_at: expiresAt } = await call(tokenBody, `/app/installations/${id}/access_tokens`, scope);
  return { token, expiresMs: Date.parse(expiresAt) };
}

function explained({ id, api }: GitHubApp, permission: Permission, { refusal }: GitHostError): GitHostError {
  const advice = {
    401: "; check the App's ID, its private key and this machine's clock",
    404: `; check the App's ID, and that it is installed on ${api.repository}`,
    422: `; grant the App "${"contents" in permission ? "Contents: read" : "Commit statuses: write"}"`,
  }[refusal.status ?? 0];
  const message = `no token for GitHub App ${id}: ${refusal.message}${advice ?? ""}`;
  return new GitHostError({ ...refusal, kind: refusal.kind === "rejected" ? "denied" : refusal.kind, message });
}

/** Also accepts a literal `\n` for a line break, as is common in environment files. */
export function readAppKey(pem: string): KeyObject | undefined {
  try {
    const key = createPrivateKey(pem.replaceAll("\\n", "\n"));
    return key.asymmetricKeyType === "rsa" ? key : undefined;
  } catch {
    return undefined;
  }
}

/**
 * GitHub accepts a JWT lifetime of ten minutes. Centering it on now tolerates the most clock skew in both directions.
 */
function signJwt(id: string, key: KeyObject, now: Date): string {
  const nowS = Math.floor(now.getTime() / 1000);
  const claims = { iss: /^\d+$/.test(id) ? Number(id) : id, iat: nowS - 300, exp: nowS + 300 };
  const content = [{ alg: "RS256", typ: "JWT" }, claims]
    .map((part) => Buffer.from(JSON.stringify(part)).toString("base64url"))
    .join(".");
  return `${content}.${sign("sha256", Buffer.from(content), key).toString("base64url")}`;
}
