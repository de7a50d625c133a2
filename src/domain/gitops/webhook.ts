/**
 * Authenticates a webhook delivery from a Git host. One valid scheme is enough, because a delivery can also carry
 * credentials that are not ours: Basic authentication for a proxy, or GitLab's second token.
 */
import { signedContent } from "../notify/messages.ts";

/** All values of a header, by its lower-case name: a header sent twice has two. */
export type HeaderValues = (name: string) => readonly string[];
export type Proofs = {
  hmacSha256: (key: Uint8Array, ...parts: Uint8Array[]) => Uint8Array;
  /** Compares in constant time, also when the lengths differ. */
  equal: (a: Uint8Array, b: Uint8Array) => boolean;
};
/** A credential whose headers are valid. */
export type Credential = {
  /** Whether the credential authenticates this raw request body. */
  covers: (body: Uint8Array) => boolean;
  /** Set if the scheme signs a timestamp. A repeated nonce means a replayed request. */
  nonce?: string;
};
type Check = { header: HeaderValues; secret: string; nowMs: number; proofs: Proofs };

/** How far a signed timestamp may be from the server's clock, in either direction. */
const TOLERANCE_MS = 5 * 60_000;

/** Checks the headers alone, so that the body of a client without credentials is never read. */
export const findCredentials = (check: Check): Credential[] =>
  check.secret === "" ? [] : SCHEMES.flatMap((scheme) => scheme(check) ?? []);

/** GitLab's secret token, and the signature of GitHub and Gitea. If both are sent, both must be valid. */
function tokenOrSignature(check: Check): Credential | undefined {
  const [tokens, signatures] = [check.header("x-gitlab-token"), check.header("x-hub-signature-256")];
  if (tokens.length > 1 || signatures.length > 1) return undefined;
  if (!tokens.every((token) => check.proofs.equal(encode(token), encode(check.secret)))) return undefined;
  if (signatures.length === 1) return bodySignature(only(signatures), check);
  return tokens.length === 1 ? { covers: () => true } : undefined;
}

/** Bitbucket's signature. GitHub sends a SHA-1 signature in the same header, which is ignored. */
const hubSignature = (check: Check): Credential | undefined =>
  bodySignature(only(check.header("x-hub-signature")), check);

function bodySignature(value: string, { secret, proofs }: Check): Credential | undefined {
  const hex = /^sha256=([0-9a-f]{64})$/i.exec(value)?.[1];
  if (hex === undefined) return undefined;
  const given = Uint8Array.from(hex.match(/../g) ?? [], (pair) => Number.parseInt(pair, 16));
  return { covers: (body) => proofs.equal(given, proofs.hmacSha256(encode(secret), body)) };
}

/** GitLab's signing token, which follows Standard Webhooks. */
function standardSignature({ header, secret, nowMs, proofs }: Check): Credential | undefined {
  const [id, timestamp] = [only(header("webhook-id")), only(header("webhook-timestamp"))];
  if (id === "" || !/^[1-9]\d{0,11}$/.test(timestamp)) return undefined;
  if (Math.abs(nowMs - Number(timestamp) * 1_000) > TOLERANCE_MS) return undefined;
  const key = secret.startsWith("whsec_") ? fromBase64(secret.slice("whsec_".length)) : encode(secret);
  const given = only(header("webhook-signature"))
    .split(" ")
    .flatMap((entry) => (entry.startsWith("v1,") ? (fromBase64(entry.slice("v1,".length)) ?? []) : []));
  if (key === undefined || given.length === 0) return undefined;
  const prefix = signedContent(id, Number(timestamp), "");
  return {
    // A redelivery keeps its id and gets a new timestamp.
    nonce: prefix,
    covers: (body) => {
      const expected = proofs.hmacSha256(key, encode(prefix), body);
      return given.some((signature) => proofs.equal(signature, expected));
    },
  };
}

/** Azure DevOps: any user name, with the secret as the password. */
function basicAuthentication({ header, secret, proofs }: Check): Credential | undefined {
  const pair = fromBase64(/^Basic +(\S+)$/i.exec(only(header("authorization")))?.[1] ?? "");
  const colon = pair?.indexOf(0x3a) ?? -1;
  if (pair === undefined || colon === -1) return undefined;
  return proofs.equal(pair.subarray(colon + 1), encode(secret)) ? { covers: () => true } : undefined;
}

const SCHEMES = [standardSignature, tokenOrSignature, hubSignature, basicAuthentication];

/** Returns a function that is true the first time it sees a nonce. A nonce is kept while its timestamp can be valid. */
export function createReplayGuard(): (nonce: string, nowMs: number) => boolean {
  const keptUntil = new Map<string, number>();
  return (nonce, nowMs) => {
    for (const [oldest, untilMs] of keptUntil) {
      if (untilMs >= nowMs) break;
      keptUntil.delete(oldest);
    }
    if (keptUntil.has(nonce)) return false;
    keptUntil.set(nonce, nowMs + 2 * TOLERANCE_MS);
    return true;
  };
}

/** A repeated header counts as missing. */
const only = (values: readonly string[]): string => (values.length === 1 ? (values[0] ?? "") : "");
const encode = (text: string): Uint8Array => new TextEncoder().encode(text);

/** Undefined for text that is empty or not base64. */
function fromBase64(text: string): Uint8Array | undefined {
  const digits = /^([A-Za-z0-9+/]+)={0,2}$/.exec(text)?.[1];
  if (digits === undefined || digits.length % 4 === 1) return undefined;
  return Uint8Array.from(atob(digits), (char) => char.charCodeAt(0));
}
