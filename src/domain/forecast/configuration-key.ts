/** Ties a forecast to the configuration that it was made for. */
import { chainOf } from "../gitops/chain.ts";
import type { Blueprint, Fleet, GitObject } from "../gitops/kinds.ts";
import { canonicalJson } from "../gitops/parse/plain-json.ts";

/**
 * A 12-digit hexadecimal hash of the Git inputs of the fleet's collector configuration. Forecasts in repositories store
 * this key, so the computation must not change.
 */
export function configurationKey(
  objects: readonly GitObject[],
  fleet: Fleet,
  sha256: (bytes: Uint8Array) => Uint8Array,
): string {
  const chain = chainOf({ objects: [...objects] }, fleet.spec.blueprint);
  const blueprints = chain.ok ? chain.blueprints.map(layersOf) : [];
  // Templates can read the fleet's labels.
  const text = canonicalJson([fleet.spec.parameters, fleet.metadata.labels ?? {}, blueprints]);
  const [first = 0, ...rest] = sha256(new TextEncoder().encode(text)).subarray(0, 6);
  // The key starts with a letter, so YAML reads it as a string even if a formatter removes the quotes.
  return [0xa0 + (first % 0x60), ...rest].map((byte) => byte.toString(16).padStart(2, "0")).join("");
}

const layersOf = ({ spec, bareKeys = [] }: Blueprint): unknown => [
  Object.fromEntries(Object.entries(spec.parameters).map(([name, it]) => [name, it.default])),
  spec.config,
  spec.fragments.map(({ when, config, insert }) => ({ when, config, insert })),
  bareKeys.some((layer) => Object.keys(layer).length > 0) ? bareKeys : [],
];
