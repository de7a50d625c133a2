/** `myrctl hosts versions|revoke|delete|prune`. */
import { InvalidArgumentError, Option, type Command } from "commander";
import { answered, type Api } from "../../../client/client.ts";
import { parseDuration } from "../../../domain/gitops/duration.ts";
import { plural } from "../../../domain/plural.ts";
import { MAX_HOSTS_PER_REQUEST } from "../../../domain/api-schemas/host.ts";
import type { Context } from "../../command.ts";
import { onlyUidOf } from "../../host-name.ts";
import { plain, shortTime, table, type Column, type Fit } from "../../output/print.ts";
import { UsageError } from "../../usage-error.ts";
import { addHostVersions } from "./host-versions.ts";
import { addRevokeHost } from "./revoke-host.ts";

type PruneOptions = { fleet: string; offlineFor: number; reason?: string; dryRun?: boolean; yes?: boolean };
type OfflineHost = { uid: string; hostName: string; lastSeenAt: string };

export function addHosts(program: Command, context: Context): void {
  const hosts = program.command("hosts").description("List the versions of hosts, revoke hosts and delete them");
  addHostVersions(hosts, context);
  addRevokeHost(hosts, context);
  hosts
    .command("delete")
    .argument("<host>", "Host name, or the UID of its collector or updater")
    .description(
      "Delete a host's collector and updater, and free its rollout slot; a running host returns unless you revoke it",
    )
    .requiredOption("--reason <text>", "Reason, recorded in the audit log")
    .option("--force", "Delete the host even while it is connected and being updated")
    .option("--revoke", "Also revoke the host's own credential, so that it cannot return")
    .action(async (host: string, body: { reason: string; force?: boolean; revoke?: boolean }) => {
      const path = { uid: await onlyUidOf(context, host) };
      const it = await answered((await context.api()).DELETE("/api/v1/agents/{uid}/host", { params: { path }, body }));
      const agents = it.agents.map(({ kind, uid }) => `${kind} ${uid}`);
      context.show(it, () => `${plain(it.hostName)}: deleted ${agents.join(" and ")}\n${returnText(it.credential)}`);
    });
  hosts
    .command("prune")
    .description("Delete the offline hosts of a fleet")
    .requiredOption("--fleet <name>", "Fleet to prune")
    .addOption(
      new Option("--offline-for <duration>", "Minimum time since collector and updater were seen")
        .argParser(seconds)
        .default(3600, "1h"),
    )
    .option("--reason <text>", "Reason, recorded in the audit log (required unless --dry-run)")
    .option("--dry-run", "List the hosts, but delete nothing")
    .option("--yes", "Do not ask for confirmation")
    .action((options: PruneOptions) => prune(context, options));
}

function returnText(credential: { id: string; revoked: boolean } | undefined): string {
  const returns = "If the host is still running, it returns within seconds";
  if (credential === undefined) return `${returns}, unless its token is closed or its certificate is denied.`;
  return credential.revoked
    ? "Its credential is revoked, so it cannot reconnect."
    : `${returns}. To prevent that, delete it with --revoke, or run: myrctl hosts revoke ${credential.id} --reason TEXT`;
}

function seconds(text: string): number {
  const ms = parseDuration(text) ?? 0;
  if (ms < 1000) throw new InvalidArgumentError("Expected a duration from 1s to 366d, such as 30m.");
  return Math.ceil(ms / 1000);
}

const COLUMNS: Column<OfflineHost>[] = [
  ["HOST", (it) => it.hostName],
  ["UID", (it) => it.uid],
  ["LAST SEEN", (it) => shortTime(it.lastSeenAt)],
];
const KEPT = { not_offline: "it has reconnected or left the fleet", update_in_progress: "an update is in progress" };

async function prune(context: Context, options: PruneOptions): Promise<void> {
  const { fleet, offlineFor, reason = "", dryRun = false, yes = false } = options;
  const { ask } = context.io;
  if (!dryRun && reason.trim() === "") throw new UsageError("pass --reason TEXT, or --dry-run to only list the hosts");
  if (!dryRun && !yes && ask === undefined)
    throw new UsageError("cannot ask for confirmation without a terminal. Check with --dry-run, then pass --yes");
  const api = await context.api();
  const params = { path: { name: fleet }, query: { offlineSeconds: offlineFor } };
  const { items } = await answered(api.GET("/api/v1/fleets/{name}/offline-hosts", { params }));
  const preview = (fit: Fit): string =>
    table(items, COLUMNS, `No host of fleet ${fleet} has been offline that long.`, fit);
  if (dryRun) return context.show(items, preview);
  if (!yes && items.length > 0) {
    context.io.err(preview(context.fit));
    const answer = await ask?.(`Delete ${plural(items.length, "host")} of fleet ${fleet}? [y/N] `);
    if (!/^\s*y(?:es)?\s*$/i.test(answer ?? "")) {
      context.io.err("Nothing was deleted.");
      return context.exitCode(1);
    }
  }
  const result = await deleteInBatches(api, items, options);
  const kept = result.kept.map(
    ({ uid, code }) => `Kept ${plain(items.find((it) => it.uid === uid)?.hostName ?? uid)}: ${KEPT[code]}.`,
  );
  context.show(result, (fit) =>
    items.length === 0
      ? preview(fit)
      : [`Deleted ${plural(result.deleted.length, "host")} of fleet ${fleet}.`, ...kept].join("\n"),
  );
}

async function deleteInBatches(
  api: Api,
  hosts: readonly OfflineHost[],
  { fleet, offlineFor, reason = "" }: PruneOptions,
) {
  const answers = [];
  for (let at = 0; at < hosts.length; at += MAX_HOSTS_PER_REQUEST) {
    const uids = hosts.slice(at, at + MAX_HOSTS_PER_REQUEST).map(({ uid }) => uid);
    const request = { params: { path: { name: fleet } }, body: { uids, offlineSeconds: offlineFor, reason } };
    answers.push(await answered(api.POST("/api/v1/fleets/{name}/prune-hosts", request)));
  }
  return { deleted: answers.flatMap((it) => it.deleted), kept: answers.flatMap((it) => it.kept) };
}
