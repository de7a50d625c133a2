/**
 * Runs an import: reads the sources, plans the files, checks that they are valid and render equal, and only then
 * writes.
 */
import { existsSync, lstatSync } from "node:fs";
import { mkdir, rm, writeFile } from "node:fs/promises";
import { dirname, join, resolve } from "node:path";
import { DEFAULT_LIMITS } from "../../domain/gitops/repository-files.ts";
import { fleets } from "../../domain/gitops/snapshot.ts";
import { MERGE_ADVICE } from "../../domain/import/collector-file.ts";
import { ImportRefused } from "../../domain/import/refused.ts";
import { IMPORT_LABEL, planImport, type ImportPlan } from "../../domain/import/plan-import.ts";
import { textWarnings } from "../../domain/import/text-warnings.ts";
import { readFolder } from "../../git/reader/read-folder.ts";
import type { Context } from "../command.ts";
import { interruptible } from "../interrupt.ts";
import { visible } from "../output/terminal.ts";
import { withValidator, type Running } from "../repo/validation.ts";
import { importText, type ImportReport } from "./import-text.ts";
import { addedIssues, disprove, placeInSource, repositoryFiles } from "./prove.ts";
import { readAgent, readFiles, readGroup, type Sources } from "./sources.ts";

export type ImportFlags = {
  into: string;
  agent?: string;
  group?: string;
  name?: string;
  only?: string[];
  merge?: boolean;
  base: string | false;
  dryRun?: boolean;
};

const REFUSED = 1;

/**
 * Sets no signal handler, because a handler would delay Ctrl-C until parsing ends. Nothing needs cleanup before the
 * first write.
 */
const withoutHandlers: typeof interruptible = (work) => work(new AbortController().signal);

export async function runImport(files: readonly string[], flags: ImportFlags, context: Context): Promise<void> {
  const refuse = (error: unknown): number => {
    if (!(error instanceof ImportRefused)) throw error;
    context.io.err(`myrctl: ${error.message.split("\n").map(visible).join("\n")}\nNothing was written.`);
    return REFUSED;
  };
  const read = await readSources(files, flags, context).catch(refuse);
  if (typeof read === "number") return context.exitCode(read);
  return withValidator(
    context,
    (running) =>
      importSources(read, flags, running).then((report) => {
        context.show(report, (fit) => importText(report, context.self, fit));
        return 0;
      }, refuse),
    withoutHandlers,
  );
}

function readSources(files: readonly string[], flags: ImportFlags, context: Context): Promise<Sources> {
  const { agent, group, name } = flags;
  if (group !== undefined) return readGroup(context, group, name);
  return agent === undefined ? readFiles(files, flags, context) : readAgent(context, agent, name);
}

async function importSources(read: Sources, flags: ImportFlags, { validator }: Running): Promise<ImportReport> {
  const { into } = flags;
  const existing = existsSync(into) ? await readFolder(into, DEFAULT_LIMITS) : [];
  const before = await validator.validate(existing, DEFAULT_LIMITS);
  // Imported fleets get a higher priority than the others, so that a host with the import label moves to its new fleet.
  const others = fleets(before).filter(({ spec }) => spec.selector.matchLabels?.[IMPORT_LABEL] === undefined);
  const priority = Math.max(0, ...others.map(({ spec }) => spec.priority)) + 100;
  const plan = planImport(read.sources, { base: flags.base || undefined, priority });
  refuseExisting(plan, into);
  const after = await validator.validate([...existing, ...repositoryFiles(plan)], DEFAULT_LIMITS);
  const added = addedIssues(before, after);
  const problems = disprove(plan, after, added);
  if (problems.length > 0) {
    const mayBeParts =
      read.files.length > 1 && flags.merge !== true && added.some(({ code }) => code === "invalid_config");
    throw new ImportRefused(["cannot import:", ...problems, ...(mayBeParts ? [MERGE_ADVICE] : [])].join("\n  "));
  }
  const warnings = [...textWarnings(plan), ...added];
  if (flags.dryRun !== true) await interruptible(() => writeAll(plan, into));
  const originals = new Set(read.files.map((file) => resolve(file)));
  const removedExtensions = [
    ...plan.fleets.flatMap(({ name }) => (read.watched?.removedExtensions ?? []).map((id) => ({ fleet: name, id }))),
    ...plan.removedExtensions,
  ];
  return {
    folder: into,
    written: flags.dryRun !== true,
    files: plan.files.map(({ path }) => path),
    base: plan.base ?? null,
    fleets: plan.fleets.map(({ name, source, version, isEphemeral }) => ({
      name,
      source,
      label: `${IMPORT_LABEL}=${name}`,
      ...(version && { version }),
      ...(isEphemeral && { ephemeral: true }),
    })),
    secrets: plan.secrets,
    ...(plan.additions.length > 0 && { additions: plan.additions }),
    ...(removedExtensions.length > 0 && { removedExtensions }),
    fromAgent: (flags.agent ?? flags.group) !== undefined,
    ...(read.watched && { watched: read.watched }),
    ...(read.isRaw === true && { fromRawReport: true }),
    missing: [],
    leftOut: read.leftOut,
    warnings: warnings.map((issue) => {
      const { file, line, code, message, hint } = issue;
      return {
        file,
        line,
        code,
        message,
        ...(hint !== undefined && { hint }),
        source: placeInSource(plan, issue) ?? null,
      };
    }),
    originalsInFolder: existing.map(({ path }) => path).filter((path) => originals.has(resolve(into, path))),
  };
}

function refuseExisting({ files }: ImportPlan, into: string): void {
  const paths = files.map(({ path }) => join(into, path));
  const taken = paths.filter((path) => lstatSync(path, { throwIfNoEntry: false }) !== undefined);
  if (taken.length === 0) return;
  const lines = ["these files already exist. Choose another name with --name or --base, or another folder:", ...taken];
  throw new ImportRefused(lines.join("\n  "));
}

/** Writes all files or none. */
async function writeAll({ files }: ImportPlan, into: string): Promise<void> {
  const created: string[] = [];
  try {
    for (const { path, text } of files) {
      const target = join(into, path);
      await mkdir(dirname(target), { recursive: true });
      await writeFile(target, "", { flag: "wx" });
      created.push(target);
      await writeFile(target, text);
    }
  } catch (error) {
    await Promise.all(created.map((path) => rm(path, { force: true })));
    throw error;
  }
}
