/** Records a standalone installation in the state that standalone-scenario.ts describes. */
import { readFile, writeFile } from "node:fs/promises";
import { join } from "node:path";
import { buildDemoMirror } from "../../../src/demo/host/archives.ts";
import { openSigningAuthority } from "../../../src/demo/signing/authority.ts";
import { writeYaml } from "../../../src/embedded/files.ts";
import { lowPort } from "../../support/low-port.ts";
import { connectTo, startProvider, startRecordedStandalone, startStandalone } from "../support/standalone.ts";
import { STANDALONE } from "../support/commands.ts";
import { connectToTemporal, deleteWorkflow } from "./deleted-scenario.ts";
import { assertChecksRunning } from "./gate-scenario.ts";
import {
  answersTo,
  beginRecording,
  DATA_DIR,
  release,
  saveDatabase,
  saveFolder,
  saveHistories,
  saveJson,
  withClosers,
} from "./recording.ts";
import { createRepository, playStandaloneScenario } from "./standalone-scenario.ts";
import { OWNERSHIP } from "./teams-scenario.ts";

const DATA = join(DATA_DIR, "data");
const LEFT_OUT = [
  "{.,data}/{postgres,logs,run,lock*}",
  "**/*.log",
  "{git,data/work}/**/{hooks,FETCH_HEAD}",
  "git/work/.git/{hooks,logs}",
  "hosts/*/etc",
  "myrctl.yaml",
];
/** Workflow IDs by file name in `test/histories`. */
const HISTORIES = {
  "rollout-frozen": "rollout/frozen/2",
  "rollout-promotion": "rollout/follower/2",
  "rollout-earlier-stop": "rollout/rolled-back/3",
  "rollout-no-evidence": "rollout/no-evidence/2",
  "rollout-data-flow": "rollout/data-flow/2",
  "rollout-analysis": "rollout/analysis/2",
  "rollout-watching-gates": "rollout/forecast/2",
  "rollout-checking": "rollout/passing/2",
  "rollout-outage": "rollout/outage/2",
  "rollout-removal": "rollout/removal/2",
  "rollout-unanswered": "rollout/unanswered/2",
  "rollout-resumed-wave": "rollout/accepted/2",
  "rollout-after-deletion": "rollout/deleted/2",
  "rollout-ungated": "rollout/ungated/2",
  "rollout-lost-service": "rollout/silenced/2",
  "catch-up-checking": "catch-up/drifted",
  "wave-checking": "rollout/passing/2/wave/0",
  "wave-unconfirmed": "rollout/blind/2/wave/0",
  "wave-no-evidence": "rollout/no-evidence/2/wave/0",
  "wave-data-flow": "rollout/data-flow/2/wave/0",
  "wave-analysis": "rollout/analysis/2/wave/0",
};

export async function recordStandalone(): Promise<void> {
  await beginRecording();
  const ports = { server: await lowPort(), provider: await lowPort() };
  await writeFile(join(DATA_DIR, "ports.json"), JSON.stringify(ports, undefined, 2));
  await prepareSettings(ports.provider);
  const repository = await createRepository(join(DATA_DIR, "git"));
  await withClosers(async (onEnd) => {
    await startProvider(ports.provider, 0, onEnd);
    const server = await startStandalone(
      DATA_DIR,
      ["--git", repository.url, "--url", `https://127.0.0.1:${ports.server}`],
      onEnd,
    );
    await playStandaloneScenario(await connectTo(DATA_DIR, ports.server, onEnd), repository, onEnd);
    await server.stop(); // stop the server before the hosts, as an upgrade does
  });
  await withClosers(async (onEnd) => {
    await startStandalone(DATA_DIR, ["--no-server"], onEnd);
    const databaseUrl = (await readFile(join(DATA, "secrets/database-url"), "utf8")).trim();
    await assertChecksRunning(databaseUrl, onEnd);
    await saveDatabase("standalone.sql.gz", databaseUrl);
    const temporal = await connectToTemporal(DATA_DIR, onEnd);
    await saveHistories(temporal, HISTORIES);
    await deleteWorkflow(temporal, "rollout/vanished/2");
  });
  await saveFolder("standalone.tar.gz", DATA, LEFT_OUT);
  await withClosers(async (onEnd) => {
    const { path, env } = await startRecordedStandalone(release, onEnd);
    await saveJson("standalone-answers.json.gz", await answersTo(STANDALONE, path, env));
  });
}

async function prepareSettings(providerPort: number): Promise<void> {
  const authority = await openSigningAuthority(join(DATA_DIR, "authority"));
  await buildDemoMirror({ folder: join(DATA_DIR, "mirror"), authority });
  await writeYaml(join(DATA, "settings.yaml"), {
    // The recording is used long afterward. With the default, its hosts would be deleted before they reconnect.
    agents: { forgetAfter: "3650d" },
    analysis: { providers: [{ name: "metrics", url: `http://127.0.0.1:${providerPort}` }] },
    artifacts: { sourceBaseUrl: `file://${DATA_DIR}/mirror`, trustedRootFile: authority.trustedRootFile },
    ownership: OWNERSHIP,
    telemetry: { metricsListen: "127.0.0.1:0" },
  });
}
