/** Checks that there are enough depots, and that each accepts both tokens and can store artifacts. */
import { createDepotClient, type DepotClient } from "../../depot/client.ts";
import { depotsInUse, type DeclaredDepot } from "../../domain/config/depots.ts";
import { depotProblem } from "../../domain/config/plaintext.ts";
import { secretValues } from "../../domain/config/rotation.ts";
import { describeSecret, type Secret } from "../../domain/config/secret.ts";
import type { ServerSettings } from "../../domain/config/server-config.ts";
import { failed, ok, skipped, warning, type Outcome } from "../../domain/doctor/findings.ts";
import { isFailure } from "../../domain/errors.ts";
import type { RegisteredDepots } from "../../store/inspect-database.ts";
import { secretOf } from "../secrets.ts";
import type { Check } from "./check.ts";
import { describeSpace, FREE_SPACE, spaceLevel } from "../../domain/disk-space.ts";

/** No artifact has this digest. */
const ABSENT = "0".repeat(64);
const ADD = "List them under depots.nodes, or run myrctl depots add.";

/** Without `registered`, the database was not read, and only the declared depots are checked. */
export function depotChecks(settings: ServerSettings, registered: RegisteredDepots | undefined): Check[] {
  const { nodes } = settings.depots;
  const rows = registered?.depots ?? [];
  const removed = new Set(rows.filter(({ state }) => state === "removed").map(({ nodeId }) => nodeId));
  const depots = depotsInUse(rows, nodes);
  const stale = nodes.map(({ nodeId }) => nodeId).filter((nodeId) => removed.has(nodeId));
  const count = (): Outcome => {
    const { minCopies } = settings.artifacts;
    if (registered === undefined) return skipped(`it needs the check database; depots.nodes lists ${nodes.length}`);
    if (depots.length === 0) return failed("there are none, so no collector version can be rolled out", ADD);
    if (stale.length > 0)
      return warning(
        `removed, but still in depots.nodes: ${stale.join(", ")}`,
        "Delete them from the list, or bring them back with myrctl depots add.",
      );
    const detail = `${depots.length} known, and artifacts.minCopies is ${minCopies}`;
    return depots.length < minCopies ? warning(detail, `Set up more depots. ${ADD}`) : ok(detail);
  };
  return [
    { name: "depots", fix: ADD, run: () => Promise.resolve(count()) },
    ...depots.map((depot) => depotCheck(depot, settings, registered)),
  ];
}

const tokenOf = async (secret: Secret): Promise<string> =>
  secretValues(await secretOf(secret), describeSecret(secret))[0];

const depotCheck = (
  depot: DeclaredDepot,
  { depots: settings, plaintextHosts }: ServerSettings,
  registered?: RegisteredDepots,
): Check => ({
  name: `depot ${depot.nodeId}`,
  fix: "Start the depot, and check its controlUrl and readUrl from this machine.",
  async run() {
    const problem = depotProblem(depot, plaintextHosts);
    if (problem !== undefined) return failed(problem, "The server does not start until you do.");
    const tokens = { control: await tokenOf(settings.controlToken), read: await tokenOf(settings.readToken) };
    const client = createDepotClient(depot, { tokens });
    try {
      return (await refusal(client, depot)) ?? (await inspect(client, depot.nodeId, registered));
    } finally {
      await client.close();
    }
  },
});

async function refusal(client: DepotClient, depot: DeclaredDepot): Promise<Outcome | undefined> {
  const calls = { control: () => client.status(), read: () => client.read(ABSENT).then(({ body }) => body.destroy()) };
  for (const listener of ["control", "read"] as const) {
    const answered = unless<unknown>("not_found", calls[listener]()).then(() => true);
    if ((await unless("unauthenticated", answered)) === undefined)
      return failed(
        `${depot[`${listener}Url`]} rejects the ${listener} token`,
        `Give the depot's ${listener}.tokenFile the same token as depots.${listener}TokenFile, and check that ${listener}Url names its ${listener} listener.`,
      );
  }
  return undefined;
}

async function inspect(
  client: DepotClient,
  nodeId: string,
  registered: RegisteredDepots | undefined,
): Promise<Outcome> {
  const { problem, disks } = await client.status();
  const show = `Run myrctl depots show ${nodeId}, and see docs/operate/depots.md.`;
  if (problem !== null) return failed(problem, show);
  const config = await unless("not_found", client.config());
  if (config !== undefined && registered !== undefined && config.epoch !== registered.epoch)
    return failed("it belongs to another installation", "Use that installation's database, or give it empty folders.");
  const bad = disks.filter(({ state }) => state !== "ok");
  const low = disks
    .flatMap(({ path, freeBytes }) => (freeBytes === null ? [] : [{ path, freeBytes }]))
    .filter((disk) => spaceLevel(disk) !== "ok");
  if (bad.length === 0 && low.length > 0) return warning(low.map(describeSpace).join("; "), FREE_SPACE);
  if (bad.length === 0) return ok("both listeners answer, and every disk is healthy");
  const detail = bad.map(({ path, state }) => `disk ${path}: ${state}`).join("; ");
  return bad.length === disks.length ? failed(detail, show) : warning(detail, show);
}

/** The result of `answer`, or undefined if it rejects with this error code. */
const unless = <T>(code: string, answer: Promise<T>): Promise<T | undefined> =>
  answer.catch((error: unknown) => {
    if (isFailure(error) && error.code === code) return undefined;
    throw error;
  });
