/** The steps that the recordings of the quickstart and of the standalone installation share. */
import { execFile } from "node:child_process";
import { globSync } from "node:fs";
import { cp, mkdir, readdir, readFile, rm, writeFile } from "node:fs/promises";
import { join } from "node:path";
import { DatabaseSync } from "node:sqlite";
import { fileURLToPath } from "node:url";
import { promisify } from "node:util";
import { gzipSync } from "node:zlib";
import type { Client } from "@temporalio/client";
import { recordHistory } from "../../../src/demo/tour/record.ts";
import { answerTo, type Answer, type CommandLine } from "../support/answers.ts";
import { placeholders, rewriteSettings } from "../support/data-folder.ts";
import type { OnEnd } from "../support/installation.ts";
import { fixturePath } from "../support/releases.ts";

export const ROOT = fileURLToPath(new URL("../../../", import.meta.url));
/** The same on every machine, since URLs of this folder stay in rows and workflow histories. */
export const DATA_DIR = "/tmp/myriarch-recording";
const run = promisify(execFile);

const { version } = JSON.parse(await readFile(join(ROOT, "package.json"), "utf8")) as { version: string };
export const release = process.argv[2] ?? version;
export const HISTORIES = join(ROOT, "test/histories", release);

export function save(name: string, text: string): Promise<void> {
  return writeFile(fixturePath(release, name), name.endsWith(".gz") ? gzipSync(text, { level: 9 }) : text);
}

export function saveJson(name: string, value: unknown): Promise<void> {
  return save(name, `${JSON.stringify(value, undefined, 1)}\n`);
}

/** `ids`: workflow IDs by file name. */
export async function saveHistories({ workflow }: Client, ids: Record<string, string>): Promise<void> {
  for (const [name, id] of Object.entries(ids))
    await recordHistory(HISTORIES, name, await workflow.getHandle(id).fetchHistory());
}

/** Creates `DATA_DIR`. `saveFolder` ends the recording. */
export async function beginRecording(): Promise<void> {
  await mkdir(DATA_DIR); // fails if an earlier run left it
  // Workers put the host name into rows, histories and the name of a task queue.
  const fakeHostName = new URL("../../support/processes/container-hostname.ts", import.meta.url).href;
  Object.assign(process.env, { HOSTNAME: "recorder", NODE_OPTIONS: `--import=${fakeHostName}` });
}

export async function saveDatabase(name: string, url: string): Promise<void> {
  const dump = ["--inserts", "--no-owner", "--no-privileges", url];
  const { stdout } = await run("pg_dump", dump, { maxBuffer: 2 ** 26 });
  await save(name, stdout.replaceAll(/^\\(un)?restrict .*\n/gm, "")); // psql commands, not SQL
}

/** Archives and removes `DATA_DIR`. `services` is the folder in it that has the data of PostgreSQL and Temporal. */
export async function saveFolder(archive: string, services: string, leftOut: string[]): Promise<void> {
  delete process.env["NODE_OPTIONS"];
  await cp(join(services, "postgres/data/PG_VERSION"), join(DATA_DIR, "PG_VERSION"));
  await rewriteSettings(DATA_DIR, (text) =>
    placeholders(DATA_DIR).reduce((result, [placeholder, real]) => result.replaceAll(real, placeholder), text),
  );
  for (const name of globSync(leftOut, { cwd: DATA_DIR }))
    await rm(join(DATA_DIR, name), { recursive: true, force: true });
  const temporal = new DatabaseSync(join(services, "temporal/temporal.db"));
  temporal.exec("pragma wal_checkpoint(truncate)"); // halves the archive
  temporal.close();
  await maskStackTraces(join(services, "temporal/temporal.db"));
  await refuseCheckoutPaths();
  const flags = ["--sort=name", "--owner=0", "--group=0", "--numeric-owner"];
  await run("tar", [...flags, "-czf", fixturePath(release, archive), "-C", DATA_DIR, "."]);
  await rm(DATA_DIR, { recursive: true });
}

/** The activity `failure` leaves a stack trace. The mask has the length of the path, so the encoded events stay valid. */
async function maskStackTraces(file: string): Promise<void> {
  // Without the last slash, which can be on the next database page.
  const path = Buffer.from(ROOT.slice(0, -1)).toString("latin1");
  const mask = `/${"x".repeat(path.length - 1)}`;
  await writeFile(file, (await readFile(file, "latin1")).replaceAll(path, mask), "latin1");
}

async function refuseCheckoutPaths(): Promise<void> {
  for (const entry of await readdir(DATA_DIR, { recursive: true, withFileTypes: true })) {
    const path = join(entry.parentPath, entry.name);
    if (entry.isFile() && (await readFile(path)).includes(ROOT))
      throw new Error(`${path} contains the path of this checkout`);
  }
}

export async function answersTo(
  commands: readonly CommandLine[],
  dataDir: string,
  env?: NodeJS.ProcessEnv,
): Promise<Answer[]> {
  const answers: Answer[] = [];
  for (const command of commands) {
    const answer = await answerTo(command, release, dataDir, env);
    console.log(`exit ${answer.exitCode}, ${Object.keys(answer.shape ?? {}).length} fields: ${command}`);
    answers.push(answer);
  }
  return answers;
}

/** Runs `work`, then the closers that it registered, in reverse order. */
export async function withClosers(work: (onEnd: OnEnd) => Promise<void>): Promise<void> {
  const closers: (() => Promise<unknown>)[] = [];
  try {
    await work((close) => closers.push(close));
  } finally {
    for (const close of closers.toReversed()) await close();
  }
}
