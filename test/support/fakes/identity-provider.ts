/** A real identity provider (oidc-provider) whose responses a test can tamper with, and a minimal browser. */
import { generateKeyPairSync, sign, type KeyObject } from "node:crypto";
import { createServer, type Server } from "node:http";
import type { AddressInfo } from "node:net";
import type { FastifyInstance } from "fastify";
import OidcProvider from "oidc-provider";
import { lowPort } from "../low-port.ts";

export const CLIENT = { id: "myriarch", secret: "planted-client-secret-of-the-provider" };
export type Person = { email: string; email_verified?: boolean; groups?: string[] };
type IdToken = Record<string, unknown>;
export type TestProvider = {
  issuer: string;
  /** Users by login name. */
  people: Map<string, Person>;
  /**
   * Alters the claims of later ID tokens and signs them again. With `foreign`, uses a different key with the same key
   * ID.
   */
  spoil: (change: ((token: IdToken) => IdToken) | undefined, foreign?: boolean) => void;
  /** With `rawBasic`, Basic credentials are compared without percent-decoding, as Google does. */
  quirks: { rawBasic: boolean };
  /** Every ID token and access token that the provider has issued. */
  secrets: string[];
  /** Stops the provider. `start` restarts it on the same port. */
  stop(): Promise<void>;
  start(): Promise<void>;
};

const keys = generateKeyPairSync("rsa", { modulusLength: 2048 });
const foreignKeys = generateKeyPairSync("rsa", { modulusLength: 2048 });
const jwk = { ...keys.privateKey.export({ format: "jwk" }), kid: "one", alg: "RS256", use: "sig" };

const encode = (value: unknown): string => Buffer.from(JSON.stringify(value)).toString("base64url");
function signed(token: IdToken, pem: KeyObject): string {
  const body = `${encode({ alg: "RS256", typ: "JWT", kid: "one" })}.${encode(token)}`;
  return `${body}.${sign("sha256", Buffer.from(body), pem).toString("base64url")}`;
}
const read = (jwt: string): IdToken =>
  JSON.parse(Buffer.from(jwt.split(".")[1] ?? "", "base64url").toString("utf8")) as IdToken;

export async function startProvider(publicUrl: string): Promise<TestProvider> {
  const people = new Map<string, Person>();
  const secrets: string[] = [];
  let change: ((token: IdToken) => IdToken) | undefined;
  let foreign = false;
  const quirks = { rawBasic: false };
  let provider: OidcProvider | undefined;
  let server: Server;
  const listen = (port: number) =>
    new Promise<number>((resolve, reject) => {
      server = createServer((request, response) => {
        const basic = /^Basic (.*)/.exec(request.headers.authorization ?? "")?.[1];
        if (quirks.rawBasic && basic !== undefined && atob(basic) !== `${CLIENT.id}:${CLIENT.secret}`)
          response.writeHead(401, { "content-type": "application/json" }).end('{"error":"invalid_client"}');
        else provider?.callback()(request, response);
      });
      server.once("error", reject);
      server.listen(port, "127.0.0.1", () => resolve((server.address() as AddressInfo).port));
    });
  const port = await listen(await lowPort());
  const issuer = `http://127.0.0.1:${port}`;
  provider = new OidcProvider(issuer, configurationOf(publicUrl, people));
  provider.use(async (context, next) => {
    await next();
    if (context.path !== "/token" || context.status !== 200) return;
    const body = context.body as { id_token: string; access_token: string };
    if (change !== undefined)
      body.id_token = signed(change(read(body.id_token)), foreign ? foreignKeys.privateKey : keys.privateKey);
    secrets.push(body.id_token, body.access_token);
  });
  return {
    issuer,
    people,
    quirks,
    secrets,
    spoil: (next, byForeign = false) => {
      change = next;
      foreign = byForeign;
    },
    stop: () =>
      new Promise((resolve) => {
        server.close(() => resolve());
        server.closeAllConnections();
      }),
    start: async () => void (await listen(port)),
  };
}

const configurationOf = (publicUrl: string, people: Map<string, Person>): Record<string, unknown> => ({
  clients: [
    {
      client_id: CLIENT.id,
      client_secret: CLIENT.secret,
      redirect_uris: [`${publicUrl}/login/oidc/callback`],
      post_logout_redirect_uris: [`${publicUrl}/`],
    },
  ],
  jwks: { keys: [jwk] },
  ttl: { Interaction: 600, Session: 600, Grant: 600, AccessToken: 600, IdToken: 600, AuthorizationCode: 60 },
  pkce: { required: () => true },
  cookies: { keys: ["of the test"] },
  claims: { openid: ["sub"], email: ["email", "email_verified"], profile: ["groups"] },
  features: { devInteractions: { enabled: true } },
  findAccount: (_context: unknown, id: string) => ({
    accountId: id,
    claims: async () => ({ sub: id, ...people.get(id) }),
  }),
});

type Answer = { status: number; url: URL; headers: Headers; body: string };
export type Browser = {
  /** Sends one request without following redirects. Requests to `publicUrl` go to the server under test. */
  ask(url: string | URL, form?: Record<string, string>): Promise<Answer>;
  /** Signs in at the provider, starting from the server's `path`. Returns the callback URL without requesting it. */
  goToCallback(path: string, name: string): Promise<URL>;
  cookies: Map<string, string>;
  /** `set-cookie` lines of the server under test. */
  given: string[];
};

/** Opens a minimal browser that keeps the server's cookies separate from the provider's. */
export function openBrowser(publicUrl: string, app: () => FastifyInstance, address = "10.9.0.1"): Browser {
  const own = new URL(publicUrl).host;
  const cookies = new Map<string, string>();
  const elsewhere = new Map<string, string>();
  const given: string[] = [];
  const keep = (jar: Map<string, string>, lines: readonly string[]): void => {
    for (const line of lines) {
      const [, name = "", value = ""] = /^([^=]+)=([^;]*)/.exec(line) ?? [];
      if (value === "" || /max-age=0|expires=thu, 01 jan 1970/i.test(line)) jar.delete(name);
      else jar.set(name, value);
    }
  };
  const header = (jar: Map<string, string>): string => Array.from(jar, ([k, v]) => `${k}=${v}`).join("; ");
  const ask: Browser["ask"] = async (to, form) => {
    const url = new URL(to, publicUrl);
    if (url.host === own) {
      const answer = await app().inject({
        url: url.pathname + url.search,
        headers: { cookie: header(cookies), accept: "text/html,application/xhtml+xml", "user-agent": "Test/1" },
        remoteAddress: address,
      });
      const lines = [answer.headers["set-cookie"] ?? []].flat();
      given.push(...lines);
      keep(cookies, lines);
      const headers = new Headers();
      for (const [key, value] of Object.entries(answer.headers)) headers.set(key, String(value));
      return { status: answer.statusCode, url, headers, body: answer.body };
    }
    const answer = await fetch(url, {
      redirect: "manual",
      headers: { cookie: header(elsewhere), accept: "text/html" },
      ...(form !== undefined && { method: "POST", body: new URLSearchParams(form) }),
    });
    keep(elsewhere, answer.headers.getSetCookie());
    return { status: answer.status, url, headers: answer.headers, body: await answer.text() };
  };
  return {
    ask,
    cookies,
    given,
    goToCallback: async (path, name) => {
      let answer = await ask(path);
      for (let steps = 0; steps < 12; steps++) {
        const location = answer.headers.get("location");
        if (location !== null) {
          const next = new URL(location, answer.url);
          if (next.host === own) return next;
          answer = await ask(next);
        } else if (/name="prompt" value="login"/.test(answer.body))
          answer = await ask(answer.url, { prompt: "login", login: name, password: "any" });
        else if (/name="prompt" value="consent"/.test(answer.body))
          answer = await ask(answer.url, { prompt: "consent" });
        else throw new Error(`no way on from ${answer.url.pathname}: ${answer.status} ${answer.body.slice(0, 400)}`);
      }
      throw new Error("the provider sends the browser round and round");
    },
  };
}
