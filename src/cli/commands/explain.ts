/** `myrctl explain agent`: a host's state in one sentence, then the origin of its version and configuration. */
import type { Command } from "commander";
import { answered, everyPage, given, type Api, type Schemas } from "../../client/client.ts";
import type { Context } from "../command.ts";
import { UsageError } from "../usage-error.ts";
import { fields, plain, sections, type Field } from "../output/print.ts";
import { nextFields } from "../output/target-text.ts";

type Explanation = Schemas["Explanation"];

export function addExplain(program: Command, context: Context): void {
  program
    .command("explain")
    .description("Explain why an agent is or is not up to date")
    .command("agent")
    .argument("<host>", "Host name or agent UID")
    .description("Explain why a host is not updated, and trace its version and configuration to their source")
    .action(async (host: string) => explainAgent(context, host));
}

export async function explainAgent(context: Context, host: string): Promise<void> {
  const api = await context.api();
  const uid = await uidOf(api, host);
  const answer = await answered(api.GET("/api/v1/agents/{uid}/explain", { params: { path: { uid } } }));
  context.show(answer, () => explanationText(answer));
}

const UID = /^[0-9a-f]{8}(-[0-9a-f]{4}){3}-[0-9a-f]{12}$/i;
/** The list is asked for a part of the name: it may hold every agent. */
const MAX_NAMESAKES = 1_000_000;

/**
 * The UID of a host's collector, since what is updated is the collector; a UID is its own. Fails with `UsageError` for a
 * name that matches no agent, or several.
 */
export async function uidOf(api: Api, host: string): Promise<string> {
  if (UID.test(host)) return host.toLowerCase();
  const rows = await everyPage(
    (cursor) => answered(api.GET("/api/v1/agents", { params: { query: { host, ...given({ cursor }), limit: 500 } } })),
    MAX_NAMESAKES,
  );
  const named = rows.filter(({ hostName }) => hostName.toLowerCase() === host.toLowerCase());
  const collectors = named.filter(({ kind }) => kind === "collector");
  // A first install that was undone leaves an offline collector behind. The updater knows what happened.
  const installing = collectors.some(({ connected }) => connected)
    ? []
    : named.filter((it) => it.connected && it.firstInstall);
  const [found, ...others] = [installing, collectors].find((some) => some.length > 0) ?? named;
  if (found === undefined)
    throw new UsageError(`no agent has the host name ${host}. To search, run: myrctl agents list --host ${host}`);
  if (others.length > 0)
    throw new UsageError(
      `${host} matches ${others.length + 1} agents. Use one of these UIDs: ${[found, ...others].map(({ uid }) => uid).join(", ")}`,
    );
  return found.uid;
}

export function explanationText(it: Explanation): string {
  const details = fields(it.because.map(detailField), "  ");
  return sections(
    plain(it.says),
    fields(nextFields(it)),
    walkText("Version", it.version),
    walkText("Configuration", it.configuration),
    details === "" ? "" : `Details:\n${details}`,
  );
}

/** Most statements have the form `Label: value`. A reason that only repeats the statement is left out. */
function detailField({ what, why }: Explanation["because"][number]): Field {
  const [, label = "Note", value = what] = /^([A-Z][\w ]{0,24}): (.+)$/s.exec(what) ?? [];
  return [label, what.toLowerCase().includes(why.toLowerCase()) ? value : `${value} (${why})`];
}

/** Consecutive lines of one step share a label. */
function walkText(title: string, lines: Explanation["version"]): string {
  const rows: [label: string, values: string[]][] = [];
  for (const { step, says } of lines) {
    const label = step.charAt(0).toUpperCase() + step.slice(1).replace("_", " ");
    const last = rows.at(-1);
    if (last?.[0] === label) last[1].push(says);
    else rows.push([label, [says]]);
  }
  return rows.length === 0 ? "" : `${title}:\n${fields(rows, "  ")}`;
}
