/** Keeps a change of the server's URL from cutting off hosts unnoticed. */
import { describeUse, type UrlUse } from "../domain/agents/server-urls.ts";
import type { ServerSettings } from "../domain/config/server-config.ts";
import { originOf } from "../domain/config/standalone.ts";
import { listenProblem } from "../embedded/ports.ts";
import { coversUrl } from "../files/pem.ts";
import { readPem } from "../files/read.ts";
import { refused } from "./state.ts";

type Change = { isNewUrl: boolean; dropped: readonly string[] };

/**
 * Returns the lines to print. Call it before the server listens. A certificate that lacks a name in use prevents only
 * the change itself: a refusal at a later start would cut off the other hosts too.
 */
export async function checkUrls(
  server: ServerSettings["server"],
  uses: readonly UrlUse[],
  { isNewUrl, dropped }: Change,
): Promise<string[]> {
  const lines: string[] = [];
  for (const use of uses.filter(({ kind }) => kind === "earlier")) {
    const drop = `--drop-url ${use.url}`;
    lines.push(`Keeping the ${describeUse(use)}. When no host needs it, start with ${drop}.`);
    if (use.hosts.length === 0 || server.tls === undefined || coversUrl(await readPem(server.tls.certFile), use.url))
      continue;
    const problem = `${server.tls.certFile} is not valid for the ${describeUse(use)}`;
    if (isNewUrl) throw refused(`${problem}. Add that name to the certificate, or cut these hosts off with ${drop}`);
    lines.push(`Warning: ${problem}.`);
  }
  const unknown = uses.find(({ kind }) => kind === "unknown");
  if (unknown !== undefined && lines.length > 0) lines.push(`Some hosts use an ${describeUse(unknown)}.`);
  for (const { host, port } of server.alsoListen ?? []) {
    const problem = await listenProblem(port, host);
    if (problem !== undefined)
      lines.push(`Warning: hosts cannot connect on port ${port} (${problem}). Free it, and start again.`);
  }
  for (const url of dropped.map(originOf)) {
    const use = uses.find((it) => it.kind === "other" && it.url === URL.parse(url)?.host);
    if (use !== undefined)
      lines.push(`Warning: --drop-url cuts off the ${describeUse(use)}. To undo that, start once with --url ${url}.`);
  }
  return lines;
}
