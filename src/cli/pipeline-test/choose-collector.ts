/** Finds the collector for a release: one of `--collector`, or a download. */
import { execFile } from "node:child_process";
import { basename, resolve } from "node:path";
import { promisify } from "node:util";
import type { FetchOptions, Release } from "../collectors/options.ts";
import { releaseFetcher } from "../collectors/release.ts";
import type { Context } from "../command.ts";
import { CannotRun } from "../repo/revision.ts";

export type Collector = { file: string; name: string; version: string };
/** Unless `isExact`, a single `--collector` stands in for any version. Throws CannotRun. */
export type ChooseCollector = (release: Release, isExact: boolean) => Promise<Collector>;

const INSPECT_MS = 120_000;

export async function collectorChooser(
  options: FetchOptions & { collector?: string[] },
  context: Context,
  signal: AbortSignal,
): Promise<ChooseCollector> {
  const open = (path: string): Promise<Collector> => inspect(path, signal);
  if (options.collector === undefined) return releaseFetcher(options, context, signal, open);
  const given = await Promise.all(options.collector.map(open));
  return async ({ fleet, distribution, version }, isExact) => {
    const fitting = given.filter((it) => it.version === version);
    const standIn = given.length === 1 && !isExact ? given[0] : undefined;
    const found = fitting.find(({ name }) => name === distribution) ?? fitting[0] ?? standIn;
    if (found !== undefined) return found;
    throw new CannotRun(
      `no --collector has the version of fleet ${fleet} (${version || "not set"}). Pass one for each version, or none to download them.`,
    );
  };
}

async function inspect(path: string, signal: AbortSignal): Promise<Collector> {
  const file = basename(path) === path ? path : resolve(path);
  const options = { env: { PATH: process.env["PATH"] }, signal, timeout: INSPECT_MS };
  const refuse = (reason: string): CannotRun =>
    new CannotRun(
      `${path} does not report a collector version (${reason}). Pass the path of a collector for this machine.`,
    );
  const { stdout } = await promisify(execFile)(file, ["--version"], options).catch((error: Error) => {
    throw refuse(error.message.split("\n")[0] ?? "");
  });
  const [, name, version] = /^(\S+) version v?(\S+)/.exec(stdout) ?? [];
  if (name === undefined || version === undefined) throw refuse("unexpected output");
  return { file, name, version };
}
