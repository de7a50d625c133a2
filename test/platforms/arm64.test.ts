/** The arm64 executable under qemu, in its systemd unit. The supervisor and the collectors are native programs. */
import { join } from "node:path";
import { it } from "vitest";
import { buildExecutable } from "../../scripts/build-executable.ts";
import { editSettings, settled } from "../host/support/enrolled-host.ts";
import { openFleet } from "../host/support/fleet.ts";
import { bootHost } from "../host/support/host.ts";
import { FIRST, SECOND } from "../host/support/releases.ts";
import { api } from "../host/support/server.ts";
import { site } from "../host/support/site.ts";
import { debianFiles } from "./support/debian-files.ts";
import { CRASHING, publishFor, share } from "./support/releases.ts";

const PACKAGES = ["qemu-user", "libc6-arm64-cross", "libstdc++6-arm64-cross", "libgcc-s1-arm64-cross"];

it("the arm64 updater enrolls, installs, updates and rolls back", async (test) => {
  const { expect } = test;
  await publishFor("linux", "arm64");
  const qemu = await share(await debianFiles("qemu", PACKAGES), "qemu");
  const updater = await share(await buildExecutable(join(site().folder, "dist"), undefined, "linux-arm64"), "arm64");
  const host = await bootHost(test, "arm64");
  await host.run("dpkg --install opampsupervisor_*.deb myriarch-updater_*.deb");
  // Use a wrapper script, because binfmt_misc would change the whole machine.
  await host.write(
    "/usr/bin/myriarch-updater",
    `#!/bin/sh\nexec ${qemu}/usr/bin/qemu-aarch64 -L ${qemu}/usr/aarch64-linux-gnu ${updater} "$@"\n`,
  );
  const { token } = await api<{ token: string }>("/tokens/enrollment", "POST", { name: host.name });

  await host.run(
    "myriarch-updater enroll --server https://fleet.example.com --token-file - --trusted-root trusted_root.json",
    token,
  );
  expect(JSON.stringify((await host.updater()).attributes)).toContain('"host.arch":"arm64"');
  // A rollout picks the archive by the platform that the collector reports.
  await editSettings(host, "/etc/opampsupervisor/config.yaml", {
    "agent.description.non_identifying_attributes": { "host.arch": "arm64" },
  });
  const fleet = openFleet(host.name);
  await fleet.commit({ version: FIRST });
  await settled(host, FIRST);

  expect((await fleet.rollOut({ version: SECOND })).rollout.state).toBe("succeeded");
  expect((await fleet.rollOut({ version: CRASHING })).target?.phase).toBe("rolled_back");
  expect(await host.run("readlink /opt/otelcol/current")).toBe(`versions/${SECOND}`);
  await host.deliverLog();
});
