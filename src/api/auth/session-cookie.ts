/**
 * Session cookies. They are HttpOnly and SameSite. Over HTTPS they use the `__Host-` prefix, so that another host in
 * the same domain cannot set them.
 */
import type { FastifyReply, FastifyRequest } from "fastify";
import { createConfigCipher, type ConfigCipher } from "../opamp/effective-config/encryption.ts";

export const sessionCookieName = (secure: boolean): string => `${secure ? "__Host-" : ""}myriarch_session`;
const signInCookieName = (secure: boolean, state: string): string =>
  `${secure ? "__Host-" : ""}myriarch_signin_${state.slice(0, 8)}`;
/** Limits concurrent sign-ins per browser, to keep the cookie header short. */
const SIGN_INS_AT_ONCE = 4;

/**
 * All cookies by name. For a repeated name the first value wins, because browsers send the most specific cookie first.
 */
function cookiesOf(request: FastifyRequest): Map<string, string> {
  const found = new Map<string, string>();
  for (const pair of (request.headers.cookie ?? "").split(/; */)) {
    const at = pair.indexOf("=");
    const name = pair.slice(0, at);
    if (at > 0 && !found.has(name)) found.set(name, pair.slice(at + 1));
  }
  return found;
}

export const sessionSecretOf = (request: FastifyRequest, secure: boolean): string | undefined =>
  cookiesOf(request).get(sessionCookieName(secure));

/** The secret of the sign-in with this state that was begun in this browser. */
export const signInSecretOf = (request: FastifyRequest, state: string, secure: boolean): string | undefined =>
  cookiesOf(request).get(signInCookieName(secure, state));

type Cookie = { name: string; value: string; maxAgeS: number; sameSite: "Strict" | "Lax"; secure: boolean };
const addCookie = (reply: FastifyReply, { name, value, maxAgeS, sameSite, secure }: Cookie): FastifyReply =>
  reply.header(
    "set-cookie",
    `${name}=${value}; Path=/; HttpOnly; SameSite=${sameSite}; Max-Age=${maxAgeS}${secure ? "; Secure" : ""}`,
  );

/** Sets the session cookie, or clears it if `maxAgeS` is 0. */
export const setSessionCookie = (reply: FastifyReply, value: string, maxAgeS: number, secure: boolean): FastifyReply =>
  addCookie(reply, { name: sessionCookieName(secure), value, maxAgeS, sameSite: "Strict", secure });

/**
 * The cookie is `SameSite=Lax`, so that it is sent when the provider redirects back. Each sign-in has its own cookie,
 * so that two tabs do not interfere.
 */
export function setSignInCookie(
  request: FastifyRequest,
  reply: FastifyReply,
  it: { state: string; secret: string; maxAgeS: number; secure: boolean },
): void {
  const { secure } = it;
  const begun = [...cookiesOf(request).keys()].filter((name) => name.startsWith(signInCookieName(secure, "")));
  const old = begun.length < SIGN_INS_AT_ONCE ? [] : begun;
  for (const name of old) addCookie(reply, { name, value: "", maxAgeS: 0, sameSite: "Lax", secure });
  const name = signInCookieName(secure, it.state);
  addCookie(reply, { name, value: it.secret, maxAgeS: it.maxAgeS, sameSite: "Lax", secure });
}

export const clearSignInCookie = (reply: FastifyReply, state: string, secure: boolean): FastifyReply =>
  addCookie(reply, { name: signInCookieName(secure, state), value: "", maxAgeS: 0, sameSite: "Lax", secure });

/** Only the browser has the session's secret, so a copy of the database reveals no ID token. */
export const idTokenCipher = (secret: string): ConfigCipher =>
  createConfigCipher([Buffer.from(secret)], "myriarch ID token v1");
