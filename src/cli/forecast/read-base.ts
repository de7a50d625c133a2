/** Finds the revision that `myrctl forecast` compares with. */
import { forkPointOf } from "../../git/revisions.ts";
import type { Context } from "../command.ts";
import { CannotRun, GIT_TIMEOUT_MS, openSource, type ReadRevision } from "../repo/revision.ts";
import type { ForecastOptions } from "./options.ts";

/** `applied` is the commit that the server has applied, if known. Throws CannotRun. */
export async function readBase(
  folder: string,
  options: ForecastOptions,
  applied: string | null | undefined,
  { io }: Context,
  signal: AbortSignal,
): Promise<ReadRevision> {
  const source = await openSource(folder, options, signal);
  try {
    if (options.against !== undefined) return await source.at(options.against);
    for (const ref of [applied ?? [], "origin/HEAD", "origin/main", "origin/master"].flat()) {
      const found = await source.at(ref).catch((error: unknown) => {
        if (!(error instanceof CannotRun)) throw error;
      });
      if (found?.git === undefined) continue;
      const fork = await forkPointOf(found.git.commit, { folder, timeoutMs: GIT_TIMEOUT_MS, signal });
      if (fork === undefined || fork === found.git.commit) return found;
      io.err(`note: this branch is behind ${found.label}. Merge it before you declare a forecast.`);
      return await source.at(fork);
    }
    io.err("note: this clone has no default branch of origin, so only uncommitted changes count. See --against.");
    return await source.at("HEAD");
  } finally {
    await source.remove();
  }
}
