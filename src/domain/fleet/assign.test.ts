import fc from "fast-check";
import { expect, test } from "vitest";
import type { Fleet } from "../gitops/kinds.ts";
import { fleetSpec } from "../gitops/kinds/fleet.ts";
import { compareText } from "../gitops/parse/plain-json.ts";
import { assignAgents, type FleetAgent } from "./assign.ts";
import { matches } from "./selector.ts";

const fleet = (name: string, labels: Record<string, string>, selector: Fleet["spec"]["selector"]): Fleet => ({
  kind: "Fleet",
  name,
  metadata: { name, labels },
  spec: fleetSpec.parse({ selector, blueprint: "base" }),
  source: { file: `fleets/${name}.yaml`, line: 1 },
});
const agent = (attributes: Record<string, string>): FleetAgent => ({
  uid: "a",
  hostName: "web-01",
  os: "linux",
  arch: "amd64",
  serviceName: "otelcol-contrib",
  version: "",
  credential: "",
  credentialLabels: {},
  attributes,
});
const fleetOf = (fleets: Fleet[], attributes: Record<string, string>): string | null | undefined =>
  assignAgents({ objects: fleets }, [agent(attributes)]).get("a")?.fleet;

test("a fleet's own metadata labels do not affect which agents it matches [G22]", () => {
  const labelled = fleet("edge", { tier: "edge", "os.type": "linux" }, { matchLabels: { tier: "edge" } });
  expect(fleetOf([labelled], {})).toBeNull();
  expect(fleetOf([labelled], { tier: "edge" })).toBe("edge");
  expect(fleetOf([fleet("edge", { tier: "lab" }, { matchLabels: { tier: "edge" } })], { tier: "edge" })).toBe("edge");
  expect(
    fleetOf([fleet("edge", { tier: "edge" }, { matchExpressions: [{ key: "tier", operator: "DoesNotExist" }] })], {}),
  ).toBe("edge");
});

test("an agent gets the matching fleet with the highest priority, for any labels and selectors", () => {
  const key = fc.constantFrom("group", "tier", "constructor");
  const value = fc.constantFrom("a", "b", "c", "");
  const labels = fc.dictionary(key, value, { maxKeys: 3 });
  const values = fc.array(value, { minLength: 1, maxLength: 2 });
  const expression = fc.oneof(
    fc.record({ key, operator: fc.constantFrom("In", "NotIn"), values }),
    fc.record({ key, operator: fc.constantFrom("Exists", "DoesNotExist") }),
  );
  const selector = fc.record({ matchLabels: labels, matchExpressions: fc.array(expression, { maxLength: 1 }) });
  fc.assert(
    fc.property(fc.array(fc.tuple(selector, fc.nat(3)), { maxLength: 12 }), labels, (selectors, attributes) => {
      const all = selectors.map(([wanted, priority], i): Fleet => {
        const one = fleet(`f${i}`, {}, wanted);
        return { ...one, spec: { ...one.spec, priority } };
      });
      const fitting = all.filter(({ spec }) => matches(spec.selector, attributes));
      const most = Math.max(...fitting.map(({ spec }) => spec.priority));
      const first = fitting.filter(({ spec }) => spec.priority === most).map(({ name }) => name);
      expect(fleetOf(all, attributes)).toBe(first.toSorted(compareText)[0] ?? null);
    }),
    { numRuns: 300 },
  );
});
