/** Sets up OpenID Connect sign-in from the settings. */
import type { ApiDeps } from "../api/app.ts";
import { createIdentityProvider } from "../api/auth/identity-provider.ts";
import type { ServerSettings } from "../domain/config/server-config.ts";
import { secretOf } from "./secrets.ts";

const now = (): Date => new Date();

/** The identity provider, when one is configured. It is not contacted until a user signs in. */
export async function identityOf({ auth, mode, server }: ServerSettings): Promise<ApiDeps["identity"]> {
  const { oidc } = auth;
  if (oidc === undefined) return undefined;
  const clientSecret = oidc.clientSecret && (await secretOf(oidc.clientSecret));
  const allowHttp = mode === "development";
  return {
    provider: createIdentityProvider({ settings: oidc, clientSecret, publicUrl: server.publicUrl, allowHttp, now }),
    rules: oidc,
  };
}
