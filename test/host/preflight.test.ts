/** Preflight runs the new binary as the supervisor would. */
import { describe, it } from "vitest";
import { enrolledHost } from "./support/enrolled-host.ts";
import { BACKEND_URL } from "./support/network.ts";
import { SECOND, THIRD } from "./support/releases.ts";
import { running } from "./support/running.ts";
import { cannotBoot } from "./support/site.ts";

const SECRET = "readable-by-group-adm";

/** Valid only with the group, the variable and the feature gate. `components` does not list the alias `otlphttp`. */
const CONFIG = {
  receivers: { otlp: { protocols: { http: { endpoint: "127.0.0.1:4318" } } } },
  exporters: { otlphttp: { endpoint: "${env:BACKEND}", headers: { authorization: "${file:/etc/otlp-secret}" } } },
  service: {
    pipelines: {
      logs: { receivers: ["otlp"], exporters: ["otlphttp"] },
      profiles: { receivers: ["otlp"], exporters: ["otlphttp"] },
    },
  },
};

describe.skipIf(cannotBoot).concurrent("preflight", () => {
  it("runs with the supervisor's groups, arguments and environment, and reports the true cause of a failure", async (test) => {
    const { expect } = test;
    const { host, fleet } = await enrolledHost(test, "preflight", {
      config: CONFIG,
      supervisorSettings: {
        "agent.args": ["--feature-gates=service.profilesSupport"],
        "agent.env.BACKEND": BACKEND_URL,
      },
      prepare: (fresh) =>
        fresh.run(
          "usermod -aG adm opampsupervisor; cat >/etc/otlp-secret; chgrp adm /etc/otlp-secret; chmod 0640 /etc/otlp-secret",
          SECRET,
        ),
    });

    expect((await fleet.rollOut({ version: SECOND })).rollout.state).toBe("succeeded");
    expect(await host.deliverLog()).toMatchObject({ authorization: SECRET });

    await host.run("chmod 0600 /etc/otlp-secret");
    const before = await running(host);
    const [attempt] = (await fleet.rollOut({ version: THIRD })).target?.attempts ?? [];
    expect(attempt).toMatchObject({ failureClass: "preflight", error: expect.stringMatching(/no permission to read/) });
    expect(attempt?.error).not.toContain("otlphttp");
    expect(await running(host)).toEqual(before);
  });
});
