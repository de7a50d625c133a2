/** API schemas for browser sessions and sign-in methods. */
import { z } from "zod";
import { time, uid } from "../api-schemas/common.ts";
import { rightsFields } from "./fleet-roles.ts";

export const openedSession = z.object({ principal: z.string(), ...rightsFields, expiresAt: time });

export const signedOut = z.object({
  signOutUrl: z.string().nullable().describe("URL that also ends the session at the identity provider."),
});

export const signInWays = z.object({
  oidc: z
    .object({ url: z.string().describe("URL that starts the sign-in. Append `?return=` and the path to return to.") })
    .nullable(),
  apiTokens: z.boolean(),
});

export const sessions = z.object({
  items: z.array(
    z.object({
      id: uid,
      principal: z.string(),
      ...rightsFields,
      via: z
        .enum(["link", "token", "oidc"])
        .nullable()
        .describe("How the session was opened. Null if an earlier release opened it."),
      token: z.string().nullable().describe("Name of the API token used to sign in. The session ends with that token."),
      address: z.string().nullable(),
      agent: z.string().nullable().describe("The browser's User-Agent."),
      createdAt: time,
      lastSeenAt: time.describe("Updated at most once a minute."),
      expiresAt: time,
      mine: z.boolean().describe("True for the caller's own session."),
    }),
  ),
});
export const endedSession = z.object({ id: uid, principal: z.string() });
