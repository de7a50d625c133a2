import { readdir, readFile } from "node:fs/promises";
import { describe, expect, it } from "vitest";
import { formatIssue } from "../domain/config/strict-yaml.ts";
import { parseScenario, type Scenario } from "./scenario.ts";

const EXAMPLES = new URL("../../examples/scenarios/", import.meta.url);
const issuesOf = (text: string): string[] => {
  const read = parseScenario(text, "s.yaml");
  return read.ok ? [] : read.issues.map(formatIssue);
};
const scenarioOf = (text: string): Scenario => {
  const read = parseScenario(text, "s.yaml");
  if (!read.ok) throw new Error(read.issues.map(formatIssue).join("\n"));
  return read.scenario;
};

describe("a scenario", () => {
  it("has defaults for everything but its groups", () => {
    const { groups, ...rest } = scenarioOf("groups: [{name: a, hosts: 3}]");
    expect(rest).toMatchObject({ seed: 1, heartbeatMs: 30_000, failedRetryBackoffMs: 600_000, events: [] });
    expect(groups[0]).toMatchObject({ transport: "websocket", version: "0.160.0", download: "real", faults: [] });
    expect(groups[0]?.timing.step).toEqual({ kind: "fixed", ms: 200 });
  });

  it("reports every error with its location and a suggestion", () => {
    const text =
      "sed: 1\ngroups:\n  - nmae: a\n    hosts: 3\n    latency: soon\n    faults: [{kind: offline, evry: 3s}]\n";
    expect(issuesOf(text)).toEqual([
      expect.stringMatching(/^s\.yaml:1:1: error: sed: .*\bseed\b/),
      expect.stringMatching(/^s\.yaml:3:5: error: groups\.0\.nmae: .*\bname\b/),
      expect.stringMatching(/^s\.yaml:3:5: error: groups\.0\.name: /),
      expect.stringMatching(/^s\.yaml:5:14: error: groups\.0\.latency: .*\{min, max\}.*\{median, p99\}/),
      expect.stringMatching(/^s\.yaml:6:30: error: groups\.0\.faults\.0\.evry: .*\bevery\b/),
    ]);
  });

  it.each([
    ["groups: []", /groups: must have at least one entry/],
    ["groups: [{name: a}]", /groups\.0: set exactly one of hosts and share/],
    ["groups: [{name: a, share: 5%}]", /share requires the top-level field hosts/],
    ["hosts: 9\ngroups: [{name: a, share: 60%}, {name: b, share: 41%}]", /more than 100%/],
    ["groups: [{name: a, hosts: 30000}, {name: b, hosts: 30000}]", /60000 hosts exceed the maximum of 50000/],
    ["groups: [{name: a, hosts: 50001}]", /hosts: Too big/],
    ["groups: [{name: a, hosts: 1}, {name: a, hosts: 1}]", /groups\.1\.name: another group has this name/],
    ["groups: [{name: A b, hosts: 1}]", /groups\.0\.name: must contain only lowercase/],
    ["groups: [{name: a, hosts: 1, version: 0.160}]", /groups\.0\.version/],
    ["groups: [{name: a, hosts: 1, versions: {latest: 1}}]", /must be a version/],
    ["groups: [{name: a, hosts: 1, step: {min: 2s, max: 1s}}]", /groups\.0\.step/],
    ["groups: [{name: a, hosts: 1, steps: {dowloading: 1s}}]", /did you mean downloading\?/],
    ["groups: [{name: a, hosts: 1, faults: [{kind: fail, step: rolling_back}]}]", /use the fault rollback_failed/],
    [
      "groups: [{name: a, hosts: 1, faults: [{kind: rolled_back, step: verifying}]}]",
      /only after the collector was stopped/,
    ],
    ["groups: [{name: a, hosts: 1, faults: [{kind: offline, class: health}]}]", /offline does not support class/],
    ["groups: [{name: a, hosts: 1, faults: [{kind: clone, times: 1}]}]", /clone does not support times/],
    ["groups: [{name: a, hosts: 1, faults: [{kind: flapping, every: 0}]}]", /longer than 0/],
    ["groups: [{name: a, hosts: 1}]\nevents: [{at: 1s, do: offline}]", /is required for offline/],
    ["groups: [{name: a, hosts: 1}]\nevents: [{at: 1s, do: storm, for: 1s}]", /only for offline/],
    ["groups: [{name: a, hosts: 1}]\nevents: [{at: 1s, do: storm, groups: [b]}]", /unknown group b/],
    ["groups: [{name: a, hosts: 1}]\nevents: [{at: 1s, do: storm, times: 2}]", /must be set together/],
    ["end: 30d\ngroups: [{name: a, hosts: 1}]", /end: must be at most 24 days/],
    ["- groups", /one YAML mapping/],
  ])("%s is refused", (text, says) => {
    expect(issuesOf(text).join("\n")).toMatch(says);
  });

  it("in examples/scenarios is valid", async () => {
    const names = (await readdir(EXAMPLES)).filter((name) => name.endsWith(".yaml"));
    expect(names.length).toBeGreaterThan(2);
    for (const name of names) expect(issuesOf(await readFile(new URL(name, EXAMPLES), "utf8"))).toEqual([]);
  });
});
