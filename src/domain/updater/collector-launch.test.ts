import { expect, it } from "vitest";
import { agentSettingsOf, configFileOf, expandVariables, mergeConfigLayers } from "./collector-launch.ts";

it.each([
  [["s", "--config=/a"], "/a"],
  [["s", "-config", "/a"], "/a"],
  [["s", "--config=/a", "--config", "file:/b"], "/b"],
  [["s", "--configure=/a"], undefined],
  [["s", "--config"], undefined],
])("the configuration file of %j is %s", (command, file) => {
  expect(configFileOf(command)).toBe(file);
});

it.each([
  ["${env:A}:${A}", "a:a"],
  ["${env:UNSET:-b}|${env:UNSET}|${env:EMPTY:-b}", "b||"],
  ["$${env:A} $REMOTE_CONFIG ${file:/x} ${toString}", "${env:A} $REMOTE_CONFIG ${file:/x} "],
])("%s expands to %s", (text, expanded) => {
  expect(expandVariables(text, { A: "a", EMPTY: "" })).toBe(expanded);
});

it("the remote configuration is the last layer unless the supervisor lists it", () => {
  const filesOf = (config_files: string[]) => agentSettingsOf({ agent: { config_files } }, {}).configFiles;
  expect(filesOf(["a"])).toEqual(["a", "$REMOTE_CONFIG"]);
  expect(filesOf(["$REMOTE_CONFIG", "a"])).toEqual(["$REMOTE_CONFIG", "a"]);
  expect(agentSettingsOf("no map", {})).toEqual({ args: [], env: {}, configFiles: ["$REMOTE_CONFIG"] });
});

it("layers merge by key; lists and nulls replace, except the enabled extensions", () => {
  const base = { a: { kept: 1, list: [1], nulled: { x: 1 } }, service: { extensions: ["h", "p"] } };
  const remote = { a: { list: [2], nulled: null }, service: { extensions: ["p", "z"] } };
  expect(mergeConfigLayers([base, undefined, remote])).toEqual({
    a: { kept: 1, list: [2], nulled: null },
    service: { extensions: ["h", "p", "z"] },
  });
});
