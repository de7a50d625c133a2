/** `myrctl hosts revoke`. */
import type { Command } from "commander";
import { answered } from "../../../client/client.ts";
import { plural } from "../../../domain/plural.ts";
import type { Context } from "../../command.ts";
import { plain, shortTime } from "../../output/print.ts";
import { UsageError } from "../../usage-error.ts";

export function addRevokeHost(hosts: Command, context: Context): void {
  hosts
    .command("revoke")
    .argument("<host>", "Host name, agent UID or credential ID")
    .description("Revoke one host's credential, even if the host was deleted")
    .requiredOption("--reason <text>", "Reason, recorded in the audit log")
    .action(async (host: string, body: { reason: string }) => {
      const params = { path: { id: await credentialOf(context, host) } };
      const it = await answered((await context.api()).POST("/api/v1/host-credentials/{id}/revoke", { params, body }));
      context.show(it, () => `${plain(it.hostName)}: ${it.changed ? "revoked" : "already revoked"}`);
    });
}

async function credentialOf(context: Context, host: string): Promise<string> {
  const api = await context.api();
  const { items } = await answered(api.GET("/api/v1/host-credentials", { params: { query: { host } } }));
  const valid = items.filter(({ revokedAt }) => revokedAt === null);
  const found = valid[0] ?? items[0];
  // If the host now uses a shared token, revoking its old credential would not cut it off.
  if (found === undefined || (await isSharing(context, host)))
    throw new UsageError(
      `${host} has no credential of its own. If it uses a shared token, run myrctl tokens close, then myrctl hosts delete`,
    );
  if (found.id === host || (valid.length <= 1 && found.usedBy.length <= 1) || valid.length === 0) return found.id;
  const choices = valid.map(
    ({ id, createdAt, usedBy }) => `${id} (from ${shortTime(createdAt)}, used by ${plural(usedBy.length, "host")})`,
  );
  throw new UsageError(
    `${host} has several credentials, or shares one with its clones. Revoke by ID: ${choices.join(", ")}`,
  );
}

async function isSharing(context: Context, host: string): Promise<boolean> {
  const query = { host, connected: "true" as const, limit: 500 };
  const { items } = await answered((await context.api()).GET("/api/v1/agents", { params: { query } }));
  return items.some(
    (it) => it.hostName.toLowerCase() === host.toLowerCase() && it.credential?.hostCredentialId === null,
  );
}
