/** The Git repository and the signed releases of a standalone installation with simulated hosts. */
import { readdir, rm } from "node:fs/promises";
import { join } from "node:path";
import { buildDemoMirror } from "../../../src/demo/host/archives.ts";
import { openSigningAuthority } from "../../../src/demo/signing/authority.ts";
import { openDemoRepository } from "../../../src/demo/stage/repository.ts";

/** Its rollout waits for an approval after one canary. */
export const FLEET = `
{apiVersion: myriarch.dev/v1alpha1, kind: Blueprint, metadata: {name: base}, spec: {config: {
  receivers: {otlp: {protocols: {http: {}}}}, exporters: {debug: {}},
  service: {pipelines: {logs: {receivers: [otlp], exporters: [debug]}}}}}}
---
{apiVersion: myriarch.dev/v1alpha1, kind: RolloutPolicy, metadata: {name: trial}, spec: {maxConcurrent: 5, healthWait: 1s, dataFlow: false,
  waves: [{name: canary, upTo: 1}, {name: others, upTo: "100%", approval: required}]}}
---
{apiVersion: myriarch.dev/v1alpha1, kind: Fleet, metadata: {name: linux}, spec: {selector: {matchLabels: {os.type: linux}},
  blueprint: base, rolloutPolicy: trial, version: {distribution: otelcol-contrib, target: "0.161.0"}}}
`;

export async function prepareSources(folder: string, url: string) {
  const authority = await openSigningAuthority(join(folder, "authority"));
  await buildDemoMirror({ folder: join(folder, "mirror"), authority });
  const repository = await openDemoRepository(join(folder, "git"));
  await repository.commit("Start empty", async (work) => {
    for (const name of await readdir(work)) if (name !== ".git") await rm(join(work, name), { recursive: true });
  });
  const places = { "https://git.example.com/collectors.git": repository.url, "https://fleet.example.com:8443": url };
  const artifacts = {
    discoverEvery: "0s",
    sourceBaseUrl: `file://${folder}/mirror`,
    trustedRootFile: authority.trustedRootFile,
  };
  return { repository, places, artifacts };
}
