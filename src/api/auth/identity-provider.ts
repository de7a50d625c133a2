/**
 * OpenID Connect client: the authorization code flow with PKCE, state and nonce. Only the provider's metadata is
 * cached. Signature, issuer, audience, nonce and time are verified, with
 * one minute of clock tolerance.
 */
import { createHmac } from "node:crypto";
import * as oidc from "openid-client";
import { clientAuthMethodOf, type OidcSettings } from "../../domain/config/oidc.ts";
import { failure, type Failure } from "../../domain/errors.ts";
import type { SignInRules } from "../../domain/users/evaluate-sign-in.ts";
import { proxyErrorIn } from "../../net/proxy-error.ts";

export type Claims = Readonly<Record<string, unknown>> & { iss: string; sub: string };
export type SignedIn = { claims: Claims; idToken: string };
export type IdentityProvider = {
  /** Where the browser goes to sign in. Fails with `identity_provider_unavailable`. */
  begin(secret: string): Promise<URL>;
  /**
   * Returns the user's claims for the callback `url`. Fails with `sign_in_refused` or `identity_provider_unavailable`.
   */
  finish(secret: string, url: URL): Promise<SignedIn>;
  /** The provider's sign-out URL. Undefined if the provider has none or is unreachable. Okta requires `idToken`. */
  signOutUrl(idToken: string | undefined): Promise<URL | undefined>;
};
type Deps = {
  settings: Omit<OidcSettings, "clientSecret" | keyof SignInRules>;
  clientSecret: string | undefined;
  publicUrl: string;
  /** Allows plain HTTP to the provider. For development only. */
  allowHttp: boolean;
  now: () => Date;
};

const TIMEOUT_S = 5;
const CLOCKS_DIFFER_S = 60;
const DESCRIPTION_KEPT_MS = 10 * 60_000;
export const CALLBACK_PATH = "/login/oidc/callback";

const TOKENS = ["id_token", "access_token", "token", "response"];

/** All values of a sign-in are derived from the secret in its cookie, so they need no storage. */
const derive = (secret: string, what: "state" | "nonce" | "verifier"): string =>
  createHmac("sha256", secret).update(`myriarch sign-in ${what}`).digest("base64url");
export const stateOf = (secret: string): string => derive(secret, "state");

/** Contacts the provider only at the first sign-in, so that an outage does not stop the server from starting. */
export function createIdentityProvider(deps: Deps): IdentityProvider {
  const describe = describeOnce(deps);
  return {
    async begin(secret) {
      const provider = await describe();
      return oidc.buildAuthorizationUrl(provider, {
        redirect_uri: deps.publicUrl + CALLBACK_PATH,
        scope: deps.settings.scopes.join(" "),
        state: stateOf(secret),
        nonce: derive(secret, "nonce"),
        code_challenge: await oidc.calculatePKCECodeChallenge(derive(secret, "verifier")),
        code_challenge_method: "S256",
      });
    },
    async finish(secret, url) {
      // Reject tokens in the URL, because browsers and proxies record URLs.
      if (TOKENS.some((name) => url.searchParams.has(name)))
        throw failure("sign_in_refused", { because: "the identity provider returned a token in the callback URL" });
      const provider = await describe();
      try {
        const answer = await oidc.authorizationCodeGrant(provider, url, {
          expectedState: stateOf(secret),
          expectedNonce: derive(secret, "nonce"),
          pkceCodeVerifier: derive(secret, "verifier"),
          idTokenExpected: true,
        });
        const [said, idToken] = [answer.claims(), answer.id_token];
        if (said === undefined || idToken === undefined)
          throw failure("sign_in_refused", { because: "the identity provider returned no user claims" });
        // Many providers return groups and email only from the userinfo endpoint.
        if (provider.serverMetadata().userinfo_endpoint === undefined) return { claims: said, idToken };
        const more = await oidc.fetchUserInfo(provider, answer.access_token, said.sub);
        return { claims: { ...said, ...more, iss: said.iss }, idToken };
      } catch (error) {
        throw explain(error);
      }
    },
    async signOutUrl(idToken) {
      const provider = await describe();
      if (provider.serverMetadata().end_session_endpoint === undefined) return undefined;
      return oidc.buildEndSessionUrl(provider, {
        post_logout_redirect_uri: `${deps.publicUrl}/`,
        ...(idToken !== undefined && { id_token_hint: idToken }),
      });
    },
  };
}

/** Caches the provider's metadata for ten minutes. Failures are not cached. */
function describeOnce(deps: Deps): () => Promise<oidc.Configuration> {
  let kept: { provider: Promise<oidc.Configuration>; skewS: number; untilMs: number } | undefined;
  return async () => {
    // The library reads the system clock, so pass the offset of our injected clock as skew.
    const skewS = Math.round((deps.now().getTime() - Date.now()) / 1_000);
    if (kept === undefined || kept.skewS !== skewS || kept.untilMs < Date.now()) {
      const mine = { provider: discover(deps, skewS), skewS, untilMs: Date.now() + DESCRIPTION_KEPT_MS };
      kept = mine;
      mine.provider.catch(() => {
        if (kept === mine) kept = undefined;
      });
    }
    return kept.provider;
  };
}

async function discover(deps: Deps, skewS: number): Promise<oidc.Configuration> {
  const { issuer, clientId } = deps.settings;
  try {
    return await oidc.discovery(
      new URL(issuer),
      clientId,
      { [oidc.clockTolerance]: CLOCKS_DIFFER_S, [oidc.clockSkew]: skewS },
      authenticationOf(deps),
      {
        timeout: TIMEOUT_S,
        // signatures are checked although the answer came over TLS
        execute: [oidc.enableNonRepudiationChecks, ...(deps.allowHttp ? [allowHttp] : [])],
      },
    );
  } catch (error) {
    throw away(error);
  }
}

// oxlint-disable-next-line typescript/no-deprecated -- deprecated only to stand out; used in development mode only
const allowHttp = oidc.allowInsecureRequests;

const authenticationOf = ({ settings, clientSecret: secret }: Deps): oidc.ClientAuth => {
  if (secret === undefined) return oidc.None();
  const [basic, post] = [oidc.ClientSecretBasic(secret), oidc.ClientSecretPost(secret)];
  return (server, client, body, headers) => {
    const method = clientAuthMethodOf(settings, server.token_endpoint_auth_methods_supported);
    return (method === "client_secret_post" ? post : basic)(server, client, body, headers);
  };
};

/** The library's error codes for an invalid response. */
const UNFIT =
  /^OAUTH_(INVALID_RESPONSE|JWT_CLAIM_COMPARISON_FAILED|JSON_ATTRIBUTE_COMPARISON_FAILED|KEY_SELECTION_FAILED)$/;
/** The OAuth error for an authorization code that is used, expired or issued to another client. */
const CODE_REFUSED = "invalid_grant";

/**
 * Converts a provider error using only its error code, because the response's text and parameters may contain
 * authorization codes and tokens.
 */
function explain(error: unknown): Failure {
  if (error instanceof oidc.AuthorizationResponseError && error.error === "invalid_scope") {
    const because =
      "the identity provider returned invalid_scope, so auth.oidc.scopes has a scope that it does not offer";
    return failure("sign_in_refused", { because }, plain(error));
  }
  if (error instanceof oidc.AuthorizationResponseError)
    return failure(
      "sign_in_refused",
      { because: `the identity provider returned ${codeText(error.error)}` },
      plain(error),
    );
  if (error instanceof oidc.ResponseBodyError && error.error === CODE_REFUSED)
    return failure(
      "sign_in_refused",
      { because: "the authorization code is invalid or was already used" },
      plain(error),
    );
  if (error instanceof oidc.ClientError && error.code === "OAUTH_JWT_TIMESTAMP_CHECK_FAILED") {
    const because =
      "the identity provider's response has expired, or its clock differs from the server's by more than a minute";
    return failure("sign_in_refused", { because }, plain(error));
  }
  if (error instanceof oidc.ClientError && UNFIT.test(error.code ?? ""))
    return failure(
      "sign_in_refused",
      { because: "the identity provider's response does not match this sign-in or is not authentic" },
      plain(error),
    );
  return away(error);
}

const away = (error: unknown): Failure => {
  const said = refusalOf(error);
  const code = error instanceof oidc.ClientError ? error.code : undefined;
  const because =
    said !== undefined
      ? `it rejected this server: ${said}`
      : code === undefined || code === "OAUTH_TIMEOUT"
        ? (proxyErrorIn(error)?.message ?? "it is not responding")
        : `its response is invalid: ${code}`;
  return failure("identity_provider_unavailable", { because }, plain(error));
};

/** The provider's OAuth error code, from the response body or the authentication challenge. */
function refusalOf(error: unknown): string | undefined {
  if (error instanceof oidc.ResponseBodyError) return codeText(error.error);
  if (!(error instanceof oidc.WWWAuthenticateChallengeError)) return undefined;
  const code = error.cause.find(({ parameters }) => parameters.error !== undefined)?.parameters.error;
  return code === undefined ? "invalid client credentials" : codeText(code);
}

const codeText = (code: string): string => (/^[\w.-]{1,60}$/.test(code) ? code : "an error");

/** Copies an error's name, code and message for the log, without the response data that the library attaches. */
const plain = (error: unknown): Error => {
  if (!(error instanceof Error)) return new Error("unknown");
  const { code, cause } = error as { code?: unknown; cause?: unknown };
  const why = cause instanceof Error ? `: ${cause.message}` : "";
  return new Error(`${error.name}${typeof code === "string" ? ` ${code}` : ""}: ${error.message}${why}`);
};
