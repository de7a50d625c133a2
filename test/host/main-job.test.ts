/** The job that Myriarch exists for, on a booted host. */
import { describe, it } from "vitest";
import { enrolledHost } from "./support/enrolled-host.ts";
import { collectorConfig } from "./support/fleet.ts";
import { SECOND } from "./support/releases.ts";
import { cannotBoot } from "./support/site.ts";

describe.skipIf(cannotBoot).concurrent("a commit that changes version and configuration", () => {
  it("reaches the host, whose data then arrives at the backend", async (test) => {
    const { expect } = test;
    const { host, fleet } = await enrolledHost(test, "main-job");
    const resource = { attributes: [{ key: "changed.by", value: "the-second-commit", action: "upsert" }] };

    const { rollout } = await fleet.rollOut({ version: SECOND, config: collectorConfig({ resource }) });

    expect(rollout.state).toBe("succeeded");
    expect((await host.deliverLog()).body.includes("the-second-commit")).toBe(true);
    await host.reboot();
    await host.collector(({ connected, version }) => connected && version === SECOND);
  });
});
