/** Records this checkout as a release: `node test/compat/record/main.ts [VERSION]`. See ../README.md. */
import { createHash } from "node:crypto";
import { cp, mkdir, readdir, readFile, rm } from "node:fs/promises";
import { basename, join } from "node:path";
import { build } from "esbuild";
import { programPath } from "../../../src/embedded/program.ts";
import { openStage } from "../../../src/demo/stage/stage.ts";
import type { Answers } from "../support/answers.ts";
import { unpackDataFolder } from "../support/data-folder.ts";
import { SIMULATED_HOSTS, startInstallation } from "../support/installation.ts";
import { readNames } from "../support/names.ts";
import { fixturePath, latestRelease } from "../support/releases.ts";
import { readSchemas } from "../support/schemas.ts";
import { OFFLINE, onlineCommands } from "../support/commands.ts";
import { recordPipelineTests } from "./pipeline-tests.ts";
import {
  answersTo,
  beginRecording,
  DATA_DIR,
  release,
  ROOT,
  save,
  saveDatabase,
  saveFolder,
  saveJson,
  withClosers,
} from "./recording.ts";
import { playScenario } from "./scenario.ts";
import { killWhileWaiting } from "./singletons.ts";
import { recordStandalone } from "./standalone.ts";
import { recordUpgradedHistories } from "./upgraded.ts";

/** Files that are not recorded, because startup recreates them or they belong to the processes of one run. */
const LEFT_OUT = [
  "postgres",
  "logs",
  "run",
  "lock*",
  "**/*.log",
  "{git,server}/**/{hooks,FETCH_HEAD}",
  "git/work/.git/{hooks,logs}",
];

/** The fixtures that only the latest release needs. */
const OF_PROGRAMS = [
  "names.json",
  "schemas.json.gz",
  "answers.json.gz",
  "standalone-answers.json.gz",
  "examples/automation",
  "examples/custom-distribution",
];

const previous = latestRelease();
await mkdir(fixturePath(release, "")); // fails for a release that is already recorded
await saveJson("names.json", await readNames());
await save("schemas.json.gz", JSON.stringify(await readSchemas()));
await recordMigrations();
await recordExamples();
await recordUpdater();
await recordInstallation();
await recordAnswers();
await recordStandalone();
await recordUpgradedHistories(previous);
await recordPipelineTests();
for (const name of OF_PROGRAMS) await rm(fixturePath(previous, name), { recursive: true });
console.log(`Recorded ${fixturePath(release, "")}`);

async function recordMigrations(): Promise<void> {
  const folder = join(ROOT, "src/store/migrations");
  const digests: Record<string, string> = {};
  for (const name of await readdir(folder))
    digests[name] = createHash("sha256")
      .update(await readFile(join(folder, name)))
      .digest("hex");
  await saveJson("migrations.json", digests);
}

function recordExamples(): Promise<void> {
  const filter = (path: string): boolean => !basename(path).startsWith(".") && !path.endsWith(".md");
  return cp(join(ROOT, "examples"), fixturePath(release, "examples"), { recursive: true, filter });
}

async function recordUpdater(): Promise<void> {
  const { outputFiles } = await build({
    entryPoints: [programPath("myriarch-updater")],
    bundle: true,
    packages: "external",
    platform: "node",
    format: "esm",
    minify: true,
    write: false,
  });
  await save("updater.mjs.gz", outputFiles.map(({ text }) => text).join(""));
}

async function recordInstallation(): Promise<void> {
  await beginRecording();
  const stage = await openStage({ dataDir: DATA_DIR, log: console.log, simulated: SIMULATED_HOSTS });
  try {
    await playScenario(stage);
    await Promise.all([stage.programs.get("sim")?.stop(), ...stage.hosts.map(({ updater }) => updater.stop())]);
    await killWhileWaiting(stage);
    await saveDatabase("database.sql.gz", stage.services.databaseUrl);
  } finally {
    await stage.stop();
  }
  await saveFolder("data-folder.tar.gz", DATA_DIR, LEFT_OUT);
}

/**
 * Records command output from the saved fixtures, not from the original installation, so that the tests later run under
 * the same conditions.
 */
async function recordAnswers(): Promise<void> {
  await withClosers(async (onEnd) => {
    const folder = await unpackDataFolder(release);
    onEnd(() => folder.remove());
    const offline = await answersTo(OFFLINE, folder.path);
    const { path, get } = await startInstallation(release, onEnd);
    const answers: Answers = { offline, online: await answersTo(await onlineCommands(get), path) };
    await save("answers.json.gz", JSON.stringify(answers, undefined, 1));
  });
}
