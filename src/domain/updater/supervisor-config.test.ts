import { expect, it } from "vitest";
import { parse } from "yaml";
import { adaptSupervisorConfig } from "./supervisor-config.ts";

const OLD = { version: "0.149.0", hasCrashLogSnippet: false };
const NEW = { version: "0.164.1", hasCrashLogSnippet: true };
const config = (capabilities = "", agent = ""): string =>
  `# mine\ncapabilities:\n  accepts_remote_config: true\n${capabilities}agent:\n  executable: /x # also mine\n${agent}`;
const ACCEPTS = { accepts_remote_config: true };
const AGENT = { executable: "/x", passthrough_logs: true };

it.each(["", "  reports_remote_config: true\n", "  reports_remote_config: ${env:X:-false}\n"])(
  "adapts a configuration with %j to a new and then an old supervisor, and keeps comments",
  (reports) => {
    const forNew = adaptSupervisorConfig(config(reports), NEW);
    expect(parse(forNew)).toEqual({ capabilities: ACCEPTS, agent: { ...AGENT, collector_crash_log_snippet_kib: 4 } });
    const forOld = adaptSupervisorConfig(forNew, OLD);
    expect(parse(forOld)).toEqual({ capabilities: { ...ACCEPTS, reports_remote_config: true }, agent: AGENT });
    expect(forOld.match(/# (also )?mine/g)).toHaveLength(2);
  },
);

it.each([
  ["the operator's choices", config("", "  passthrough_logs:   false\n  collector_crash_log_snippet_kib: 0\n")],
  ["a supervisor that takes no remote configuration", "agent: {executable: /x}\n"],
  ["invalid YAML", `${config()}{`],
  ["an empty file", ""],
  ["a file that is not a mapping", "text"],
])("leaves %s alone", (_, text) => {
  expect(adaptSupervisorConfig(text, NEW)).toBe(text);
});
