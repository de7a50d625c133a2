/** The collector image with the real supervisor and collector: under Compose, and with released files. */
import { join } from "node:path";
import { afterAll, afterEach, beforeAll, expect, onTestFinished, test } from "vitest";
import { editYaml } from "../../src/demo/stage/repository.ts";
import { FIRST } from "../host/support/releases.ts";
import { forContainer, startExample } from "./support/compose-example.ts";
import { fleetFile } from "./support/guide.ts";
import { buildCollectorImage, COLLECTOR_IMAGE } from "./support/images.ts";
import { containerLogs, podman, sh, until } from "./support/shell.ts";
import { openSite, withEnds, type Agent, type Site } from "./support/site.ts";
import { sendLogs } from "./support/traffic.ts";

let site: Site & { stop(): Promise<void> };
beforeAll(async () => {
  await buildCollectorImage();
  site = await withEnds(openSite);
  await site.sh("myrctl tokens create enrollment released > token");
  await site.commit({
    ...fleetFile("example", forContainer("otelcol-1")),
    // That release's supervisor reports no components, and the test collector lacks `count`, unlike otelcol-contrib.
    ...fleetFile("released", { ...forContainer("released"), "Fleet.countServices": false }),
  });
});
afterAll(() => site?.stop());
afterEach(async ({ task }) => {
  if (task.result?.state === "fail") console.error(await containerLogs());
});

const linked = (host: string): Promise<Agent> =>
  until(`collector and updater of ${host} are connected`, async () =>
    (await site.agents(host)).find(({ connected, link }) => connected && link.updaterConnected === true),
  );

test("the Compose example starts as printed, stops cleanly, and is the same host in a new container", async () => {
  const cwd = await startExample((script) => site.sh(script), {
    ca: `${site.cwd}/ca.crt`,
    trustedRoot: `${site.cwd}/trusted_root.json`,
  });
  const before = await linked("otelcol-1");
  expect(before).toMatchObject({ version: FIRST, updater: { installMethod: "container" } });
  await until("the published port accepts logs", () => sendLogs("127.0.0.1"));
  expect(await sh("docker compose stop; podman wait $(docker compose ps --all --quiet)", { cwd })).toBe("0");
  await sh("docker compose down; docker compose up --detach", { cwd });
  await until("the new container accepts logs", () => sendLogs("127.0.0.1"));
  expect(await linked("otelcol-1")).toMatchObject({ uid: before.uid, link: { uid: before.link.uid } });
  await expect.poll(() => linked("otelcol-1"), { interval: 500 }).toMatchObject({ remoteConfig: { state: "applied" } });
});

test("the configuration files of release 0.1.0 still work", async () => {
  await site.sh(`cp -r "${import.meta.dirname}/fixtures/0.1.0" released; cp trusted_root.json released`);
  await editYaml(
    join(site.cwd, "released/updater.yaml"),
    ["update", "trustedRootFile"],
    "/etc/myriarch/trusted_root.json",
  );
  onTestFinished(async () => void (await podman("rm", "--force", "--volumes", "--time=0", "released")));
  await site.sh(`ENROLLMENT_TOKEN=$(cat token) podman run --detach --name released --hostname released --env ENROLLMENT_TOKEN \
    --publish 127.0.0.1:4318:4318 -v ./released:/etc/myriarch:ro -v ./token:/run/secrets/enrollment_token:ro \
    -v ./ca.crt:/etc/ssl/certs/ca-certificates.crt:ro ${COLLECTOR_IMAGE}:${FIRST}`);
  await linked("released");
  await until("the collector accepts logs", () => sendLogs("127.0.0.1"));
});
