/** `myrctl explain agent`: why a host is as it is, in one sentence first, then back to where all of it comes from. */
import type { Command } from "commander";
import { answered, everyPage, given, type Api, type Schemas } from "../../client/client.ts";
import type { Context } from "../command.ts";
import { UsageError } from "../usage-error.ts";
import { plain } from "../output/print.ts";
import { nextLines } from "../output/target-text.ts";

type Explanation = Schemas["Explanation"];

export function addExplain(program: Command, context: Context): void {
  program
    .command("explain")
    .description("why something is as it is")
    .command("agent")
    .argument("<host>", "UID or host name")
    .description(
      "why this host is not updated, and where what it runs comes from: artifact, signer, rollout, commit, file",
    )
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
 * name that nobody has, or that several have.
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
    throw new UsageError(`no agent has the host name ${host}: myrctl agents list --host ${host}`);
  if (others.length > 0)
    throw new UsageError(
      `${host} names ${others.length + 1} agents; say which: ${[found, ...others].map(({ uid }) => uid).join(", ")}`,
    );
  return found.uid;
}

/** The sentence first; whoever reads on finds the way back to artifact, commit and object. */
export function explanationText(it: Explanation): string {
  const because = it.because.map(({ what, why }) => `  ${plain(what)}\n    because: ${plain(why)}`);
  return [
    [it.says, ...nextLines(it)].map(plain).join("\n"),
    walkText("Where its version comes from", it.version),
    walkText("Where its configuration comes from", it.configuration),
    because.length === 0 ? "" : ["What it is", ...because].join("\n"),
  ]
    .filter((part) => part !== "")
    .join("\n\n");
}

const STEP_WIDTH = 15;
const walkText = (title: string, lines: Explanation["version"]): string =>
  lines.length === 0
    ? ""
    : [title, ...lines.map(({ step, says }) => `  ${step.replace("_", " ").padEnd(STEP_WIDTH)}${plain(says)}`)].join(
        "\n",
      );
