/** Requests and responses for deleting hosts. */
import { z } from "zod";
import { agent, deleteBody } from "./agent.ts";
import { reason, time, uid } from "./common.ts";

export const MAX_HOSTS_PER_REQUEST = 100;
const MAX_SECONDS = 366 * 86_400;
const OFFLINE = "Minimum time since any agent of the host was last seen.";

export const deletedHost = z.object({ hostName: z.string(), agents: z.array(agent.pick({ uid: true, kind: true })) });
export const deleteHostBody = deleteBody
  .unwrap()
  .unwrap()
  .extend({
    revoke: z
      .boolean()
      .optional()
      .describe("Also revoke the host's own credential. If it has none, or shares it with clones, nothing is deleted."),
  })
  .nullish();
export const hostDeletion = deletedHost.extend({
  credential: z
    .object({ id: uid, revoked: z.boolean() })
    .optional()
    .describe("The host's own credential, if it has one."),
});
export const offlineQuery = z.object({
  offlineSeconds: z.coerce.number().int().min(1).max(MAX_SECONDS).describe(OFFLINE),
});
export const offlineHosts = z.object({ items: z.array(z.object({ uid, hostName: z.string(), lastSeenAt: time })) });
export const pruneBody = z.strictObject({
  offlineSeconds: z.number().int().min(1).max(MAX_SECONDS).describe(OFFLINE),
  uids: z.array(uid).max(MAX_HOSTS_PER_REQUEST).describe("Hosts to delete, from the list of offline hosts."),
  reason: reason.exactOptional(),
});
export const pruned = z.object({
  deleted: z.array(deletedHost),
  kept: z.array(z.object({ uid, code: z.enum(["not_offline", "update_in_progress"]) })),
});
