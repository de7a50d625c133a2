/** Sessions of browsers, and how people may sign in, as the API shows them. */
import { z } from "zod";
import { time, uid } from "../common.ts";
import { ROLES } from "./roles.ts";

export const openedSession = z.object({ principal: z.string(), role: z.enum(ROLES), expiresAt: time });

export const signedOut = z.object({
  signOutUrl: z.string().nullable().describe("where to go to end the session of the identity provider too"),
});

export const signInWays = z.object({
  oidc: z.object({ url: z.string().describe("go there, with ?return= and the path to come back to") }).nullable(),
  apiTokens: z.boolean(),
});

export const sessions = z.object({
  items: z.array(
    z.object({
      id: uid,
      principal: z.string(),
      role: z.enum(ROLES),
      via: z.enum(["link", "token", "oidc"]).nullable().describe("null: opened by the release before"),
      token: z.string().nullable().describe("name of the API token that it ends with"),
      address: z.string().nullable(),
      agent: z.string().nullable().describe("what the browser calls itself"),
      createdAt: time,
      lastSeenAt: time.describe("at most a minute behind"),
      expiresAt: time,
      mine: z.boolean().describe("the one that asks"),
    }),
  ),
});
export const endedSession = z.object({ id: uid, principal: z.string() });
