import type { Command } from "commander";
import { answered, type Schemas } from "../../../client/client.ts";
import { artifactsText, artifactText, matrixText, retentionText } from "../../output/artifact-text.ts";
import type { Context } from "../../command.ts";
import { UsageError } from "../../usage-error.ts";
import { shortTime } from "../../output/print.ts";

const HISTORY_SHOWN = 15;

/** `myrctl artifacts list|show|status|explain|pin|unpin`. */
export function addArtifacts(program: Command, context: Context): void {
  const artifacts = program.command("artifacts").description("Inspect, upload and pin release archives");
  artifacts
    .command("list")
    .description("List artifacts, unhealthy ones first")
    .action(async () => {
      const { items } = await answered((await context.api()).GET("/api/v1/artifacts"));
      context.show(items, (fit) => artifactsText(items, fit));
    });
  artifacts
    .command("show")
    .argument("<artifact>", "File name, ID, or SHA-256 prefix")
    .description("Show an artifact's signature, copies and replication history")
    .action(async (which: string) => showArtifact(context, which));
  artifacts
    .command("status")
    .option("--all", "Include fully replicated artifacts")
    .description("Show which depots have which artifacts")
    .action(async ({ all = false }: { all?: boolean }) => {
      const answer = await answered((await context.api()).GET("/api/v1/replication/matrix"));
      context.show(answer, () => matrixText(answer, all));
    });
  artifacts
    .command("explain")
    .argument("[distribution]", "Only this distribution, for example otelcol-contrib")
    .argument("[version]", "Version, for example 0.162.0")
    .description("Explain why each release is kept, or when it will be removed")
    .action(async (distribution?: string, version?: string) => explain(context, distribution, version));
  addPins(artifacts, context);
}

export async function showArtifact(context: Context, which: string): Promise<void> {
  const api = await context.api();
  const { items } = await answered(api.GET("/api/v1/artifacts"));
  const [found, ...others] = items.filter((it) => isMeant(it, which));
  if (found === undefined)
    throw new UsageError(`artifact ${which} not found. To list artifacts, run: myrctl artifacts list`);
  if (others.length > 0)
    throw new UsageError(
      `${which} matches several artifacts: ${[found, ...others].map((it) => it.fileName).join(", ")}`,
    );
  const { sha256 } = found;
  const query = { limit: HISTORY_SHOWN, ...(sha256 !== null && { sha256 }) };
  const history =
    sha256 === null ? [] : (await answered(api.GET("/api/v1/replication/history", { params: { query } }))).items;
  context.show({ ...found, history }, () => artifactText(found, history));
}

const isMeant = (it: Schemas["Artifact"], which: string): boolean =>
  it.fileName === which ||
  it.id === which ||
  (which.length >= 6 && it.sha256?.startsWith(which.toLowerCase()) === true);

async function explain(context: Context, distribution?: string, version?: string): Promise<void> {
  const answer = await answered((await context.api()).GET("/api/v1/releases/retention"));
  const wanted = version?.replace(/^v/, "");
  const items = answer.items.filter(
    (it) => (distribution ?? it.distribution) === it.distribution && (wanted ?? it.version) === it.version,
  );
  if (items.length === 0 && distribution !== undefined)
    throw new UsageError(`release ${[distribution, wanted].join(" ").trim()} is not stored on the depots`);
  context.show({ ...answer, items }, () => retentionText({ ...answer, items }));
}

function addPins(artifacts: Command, context: Context): void {
  const PIN = "/api/v1/releases/{distribution}/{version}/pin";
  artifacts
    .command("pin")
    .argument("<distribution>", "Distribution, for example otelcol-contrib")
    .argument("<version>", "Version, for example 0.162.0")
    .option("--until <time>", "End the pin at this RFC 3339 time, for example 2027-06-30T00:00:00Z (default: never)")
    .option("--reason <text>", "Reason, recorded in the audit log")
    .description("Keep a release on the depots even when it is unused")
    .action(async (distribution: string, version: string, body: { until?: string; reason?: string }) => {
      const answer = await answered(
        (await context.api()).POST(PIN, { params: { path: { distribution, version } }, body }),
      );
      context.show(answer, () => {
        const until = answer.until === null ? "until you unpin it" : `until ${shortTime(answer.until)}`;
        const nothing = answer.archives === 0 ? "; the depots have none of its archives yet" : "";
        return `${answer.distribution} ${answer.version}: pinned ${until}${nothing}`;
      });
    });
  artifacts
    .command("unpin")
    .argument("<distribution>", "Distribution, for example otelcol-contrib")
    .argument("<version>", "Version, for example 0.162.0")
    .option("--reason <text>", "Reason, recorded in the audit log")
    .description("Remove a pin; the release is deleted once it has been unused for artifacts.keepFor")
    .action(async (distribution: string, version: string, body: { reason?: string }) => {
      const answer = await answered(
        (await context.api()).DELETE(PIN, { params: { path: { distribution, version } }, body }),
      );
      context.show(
        answer,
        () => `${answer.distribution} ${answer.version}: ${answer.changed ? "unpinned" : "was not pinned"}`,
      );
    });
}
