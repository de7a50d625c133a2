/**
 * Adds credentials and an ephemeral fleet to the standalone installation. The secrets are saved in `tokens/`.
 *
 *   team      an API token that operates the fleets `pods` and `stead*`, and sees no others
 *   oncall    an API token that views everything and operates `pods`
 *   closed    a closed enrollment token, which issued the host credentials `kept-1` and the revoked `stolen-1`
 *   pods      an enrollment token that is limited to the fleet `pods`
 *
 * The fleet `pods` has a pod with a volume, and a host that has left. The fleet `outside` selects the pod with a higher
 * priority, so only the token's limit keeps the pod in `pods`.
 */
import { cp, mkdir, writeFile } from "node:fs/promises";
import { join } from "node:path";
import { writeDemoBinary } from "../../../src/demo/host/binary.ts";
import { FIRST_VERSION } from "../../../src/demo/stage/real-host.ts";
import { writeYaml } from "../../../src/embedded/files.ts";
import { exchange } from "../support/credentials.ts";
import type { OnEnd } from "../support/installation.ts";
import { DEPARTED_HOST, POD, podRoot, startPod } from "../support/pod.ts";
import { agentOn, control, startSimulator, untilEqual, untilStates, type Standalone } from "../support/standalone.ts";
import { ROOT } from "./recording.ts";
import { named, writeObject } from "./scenario.ts";

/** Returns the commit's hash. */
export type Commit = (message: string, edit: (work: string) => Promise<void>) => Promise<string>;

const TOKENS = [
  "api team --fleet-role operator=pods,stead*",
  "api oncall --role viewer --fleet-role operator=pods",
  "enrollment closed",
  "enrollment pods --fleet pods",
];

export async function playAccessScenario(it: Standalone, commit: Commit, onEnd: OnEnd): Promise<void> {
  await issueCredentials(it);
  await playPods(it, commit, onEnd);
}

async function issueCredentials(it: Standalone): Promise<void> {
  const keep = (name: string, secret: string) => writeFile(join(it.path, "tokens", name), secret, { mode: 0o600 });
  for (const args of TOKENS) {
    const { name, token } = JSON.parse(await control(it, `tokens create ${args} -o json`)) as Record<
      "name" | "token",
      string
    >;
    await keep(name, token);
  }
  for (const host of ["kept-1", "stolen-1"])
    await keep(host, ((await exchange(it, host)).body as { secret: string }).secret);
  await control(it, "hosts revoke stolen-1 --reason recorded");
  await control(it, "tokens close closed");
}

async function playPods(it: Standalone, commit: Commit, onEnd: OnEnd): Promise<void> {
  for (const name of ["base.yaml", "supervisor.yaml", "updater.yaml"])
    await cp(join(ROOT, "deploy/container", name), join(it.path, "image-files", name));
  await writeDemoBinary(join(podRoot(it.path), "usr/share/myriarch/image/otelcol-contrib"), FIRST_VERSION);
  await mkdir(join(podRoot(it.path), "var/lib/myriarch"), { recursive: true });
  const pod = await startPod(it.path, it.url);
  onEnd(() => pod.stop());
  await writeYaml(join(it.path, "sim/departed.yaml"), { groups: [{ name: "departed", hosts: 1, step: "50ms" }] });
  const departed = await startSimulator(it, "departed", onEnd);
  for (const host of [POD, DEPARTED_HOST])
    await untilEqual(async () => (await agentOn(it, host, "collector"))?.connected, true);

  await commit("An ephemeral fleet runs 0.161.0", async (work) => {
    await writeObject(work, "Fleet", "fleets/outside", { selector: named([POD]), priority: 1, blueprint: "plain" });
    await writeObject(work, "Fleet", "fleets/pods", {
      selector: named([POD, DEPARTED_HOST]),
      blueprint: "plain",
      version: { target: "0.161.0" },
      rolloutPolicy: "direct",
      hosts: { ephemeral: true, forgetAfter: "30d" },
    });
  });
  await untilStates(it, { "pods/1": "succeeded" });
  for (const host of [POD, DEPARTED_HOST])
    await untilEqual(async () => (await agentOn(it, host, "collector"))?.version, "0.161.0");
  await departed.stop();
  await untilEqual(async () => (await it.get<{ agents: number }>("/fleets/pods")).agents, 1);
}
