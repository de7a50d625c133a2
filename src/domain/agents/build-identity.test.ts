import { describe, expect, it } from "vitest";
import { emitYaml } from "../fleet/emit-yaml.ts";
import type { PlainMap } from "../gitops/parse/plain-json.ts";
import { identityOf, identitySetBy, resolveIdentity, type IdentityFacts } from "./build-identity.ts";

describe("the identity that a rendered configuration sets", () => {
  it.each<[PlainMap, string, string]>([
    [{ resource: { "service.name": "mine", "service.version": "v1.2.3" } }, "mine", "1.2.3"],
    [{ logs: { level: "info" }, resource: { attributes: [{ name: "service.version", value: 2 }] } }, "", "2"],
    [{ resource: { "service.name": "${env:NAME}", "service.version": null } }, "${env:NAME}", ""],
    [{ logs: { initial_fields: { "service.name": "mine" } } }, "", ""],
    [{}, "", ""],
  ])("is read from the service.telemetry block %j", (telemetry, name, version) => {
    const processors = { telemetry: { resource: { "service.name": "other" } } };
    const config = emitYaml({ processors, service: { pipelines: { logs: { receivers: ["otlp"] } }, telemetry } });
    expect(identitySetBy(config ?? "")).toEqual(identityOf(name, version));
  });
});

describe("a collector's actual identity", () => {
  const real = identityOf("otelcol-contrib", "0.161.0");
  const other = identityOf("otelcol", "0.162.0");
  const fake = identityOf("mine", "9.9.9");
  const expressions = identityOf("${env:N}", "${env:V}");
  const remembered = resolveIdentity(facts({})).configured;
  const released = { distribution: null, version: "0.161.0" };

  function facts(change: Partial<IdentityFacts>): IdentityFacts {
    return {
      reported: fake,
      previous: real,
      configured: {},
      settings: [fake],
      startup: null,
      updater: null,
      fleetDistribution: "otelcol-contrib",
      ...change,
    };
  }

  it.each<[string, Partial<IdentityFacts>, object]>([
    ["stays when a configuration overrides it", {}, real],
    ["stays when an expression overrides it", { settings: [expressions] }, real],
    ["stays after the setting is removed", { settings: [], previous: fake, configured: remembered }, real],
    ["stays when a configuration claims the desired one", { reported: real, settings: [real], previous: other }, other],
    ["is the reported one when no configuration sets that", { reported: other }, other],
    ["is the reported one when an expression changed nothing", { reported: real, settings: [expressions] }, real],
    ["is the one that the supervisor read at startup", { startup: other, updater: released }, other],
    ["may equal the setting", { reported: other, settings: [other], startup: other, updater: released }, other],
    ["ignores a start that repeats the override", { startup: fake, configured: remembered, updater: released }, real],
    ["is the updater's otherwise", { updater: { distribution: "otelcol", version: "0.162.0" } }, other],
    [
      "is not the fleet's when another was seen",
      { previous: identityOf("otelcol", "1"), updater: released },
      identityOf("otelcol", "0.161.0"),
    ],
    [
      "is the fleet's when it was never seen and an updater checks archives",
      { previous: fake, updater: released },
      real,
    ],
    ["stays unknown when it was never seen and there is no updater", { previous: fake }, fake],
  ])("(name and version) %s", (_, change, actual) => {
    expect(resolveIdentity(facts(change)).actual).toEqual(actual);
  });

  it("forgets an override that is no longer reported", () => {
    expect(resolveIdentity(facts({ reported: real, configured: remembered })).configured).toEqual({});
  });
});
