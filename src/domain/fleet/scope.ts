/** The variables that templates can read. There is no clock, randomness or environment. */
import type { Fleet } from "../gitops/kinds.ts";
import type { Parameter } from "../gitops/kinds/blueprint.ts";
import { validateParameter } from "../gitops/parameter-values.ts";
import {
  canonicalJson,
  compareText,
  decodeKey,
  encodeKey,
  isPlainMap,
  type Plain,
  type PlainMap,
} from "../gitops/parse/plain-json.ts";
import { mapOf } from "../gitops/parse/yaml-convert.ts";
import type { FleetAgent } from "./agent.ts";
import type { Identity } from "./assign.ts";

export type ParameterProblem = { code: "missing_parameter" | "invalid_value"; name: string; message: string };

type Declarations = ReadonlyMap<string, Parameter>;
type Parameters = { values: PlainMap; problems: readonly ParameterProblem[] };

/** Cached for a fleet's hosts that have no inventory entry. */
const shared = new WeakMap<Fleet, { declarations: Declarations; parameters: Parameters }>();

/**
 * The values of the declared parameters. The inventory entry overrides the fleet, which overrides the blueprint's
 * default.
 */
export function parametersFor(declarations: Declarations, fleet: Fleet, identity: Identity): Parameters {
  if (identity.entry !== undefined) return resolveParameters(declarations, fleet, identity);
  const known = shared.get(fleet);
  if (known?.declarations === declarations) return known.parameters;
  const parameters = resolveParameters(declarations, fleet, identity);
  shared.set(fleet, { declarations, parameters });
  return parameters;
}

function resolveParameters(declarations: Declarations, fleet: Fleet, identity: Identity): Parameters {
  const problems: ParameterProblem[] = [];
  const values: [string, Plain][] = [];
  for (const [name, declared] of declarations) {
    const value = valueOf(identity.entry?.parameters, name) ?? valueOf(fleet.spec.parameters, name) ?? declared.default;
    if (value === undefined) {
      if (declared.required !== true) continue;
      problems.push({ code: "missing_parameter", name, message: `the parameter ${name} is required but not set` });
    } else {
      const message = validateParameter(declared, value);
      if (message !== undefined)
        problems.push({ code: "invalid_value", name, message: `the parameter ${name} ${message}` });
      values.push([name, value as Plain]);
    }
  }
  return { values: mapOf(values), problems };
}

const valueOf = (map: PlainMap | undefined, key: string): Plain | undefined =>
  map !== undefined && Object.hasOwn(map, key) ? map[key] : undefined;

export function scopeFor(
  fleet: Fleet,
  parameters: PlainMap,
  agent: FleetAgent,
  identity: Identity,
  version: string,
): Record<string, unknown> {
  // Getters sort each part only when it is read, because there are many agents and most templates read little.
  return {
    fleet: {
      name: fleet.name,
      get labels(): unknown {
        return inOrder(fleet.metadata.labels ?? {});
      },
      get parameters(): unknown {
        return viewOf(fleet.spec.parameters);
      },
    },
    get parameters(): unknown {
      return viewOf(parameters);
    },
    agent: {
      instanceUid: agent.uid,
      hostName: agent.hostName,
      os: agent.os,
      arch: agent.arch,
      get attributes(): unknown {
        return inOrder(agent.attributes);
      },
    },
    inventory: {
      get labels(): unknown {
        return inOrder(identity.entry?.labels ?? {});
      },
      get parameters(): unknown {
        return viewOf(identity.entry?.parameters ?? {});
      },
    },
    version,
  };
}

/** Sorts keys recursively. For labels and reported attributes, whose keys are plain strings and need no decoding. */
function inOrder(value: unknown): unknown {
  if (Array.isArray(value)) return value.map(inOrder);
  if (!isPlainMap(value)) return value;
  return Object.fromEntries(
    Object.entries(value)
      .map(([key, member]) => [key, inOrder(member)] as const)
      .toSorted(([a], [b]) => compareText(a, b)),
  );
}

/** Maps each template view back to its data, so that non-string keys keep their type. */
const views = new WeakMap<object, Plain>();
const behind = new WeakMap<object, Plain>();

/**
 * Converts data to the form that templates see. Keys become strings (`{{ parameters.ports["22"] }}`), and maps are
 * sorted, because `for` and the `json` filter expose their order.
 */
function viewOf(value: Plain): Plain {
  if (typeof value !== "object" || value === null) return value;
  const known = views.get(value);
  if (known !== undefined) return known;
  const view = Array.isArray(value) ? value.map(viewOf) : mapOf(sortedMembers(value));
  views.set(value, view);
  if (typeof view === "object" && view !== null) behind.set(view, value);
  return view;
}

const sortedMembers = (map: PlainMap): [string, Plain][] =>
  Object.entries(map)
    .map(([key, member]): [string, Plain] => [String(decodeKey(key)), viewOf(member)])
    .toSorted(([a], [b]) => compareText(a, b));

/** Converts a template's result back to data. It is the inverse of `viewOf`. */
export function dataOf(value: Plain): Plain {
  if (typeof value !== "object" || value === null) return value;
  const original = behind.get(value);
  if (original !== undefined) return original;
  if (Array.isArray(value)) return value.map(dataOf);
  return mapOf(Object.entries(value).map(([key, member]) => [encodeKey(key), dataOf(member)]));
}

/** A cache key for the values that `paths` read from `scope`. Scopes with equal keys render the same output. */
export function readKey(scope: Record<string, unknown>, paths: readonly (readonly string[])[]): string {
  return paths.map((path) => canonicalJson(reached(scope, path))).join("\n");
}

/** Properties that Liquid computes if a map has no key with that name. */
const COMPUTED = new Set(["size", "first", "last"]);

/**
 * The data at `path`. If the path continues beyond the data, as in `list.size`, this is the last value that it reached.
 */
function reached(scope: Record<string, unknown>, path: readonly string[]): unknown {
  let value: unknown = scope;
  for (const [depth, member] of path.entries()) {
    // The key for a missing attribute must not depend on the other attributes, which change with each update.
    if (isPlainMap(value) && !Object.hasOwn(value, member) && !COMPUTED.has(member)) return ["absent at", depth];
    if (typeof value !== "object" || value === null || Array.isArray(value) || !Object.hasOwn(value, member)) {
      return ["left at", member, value === scope ? null : dataOf(value as Plain)];
    }
    value = (value as Record<string, unknown>)[member];
  }
  // Use the data instead of its view, because the view does not distinguish the keys 22 and "22".
  return ["is", dataOf(value as Plain)];
}
