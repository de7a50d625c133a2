/** Collects a repository's secret values, and the parameters that flow into secret settings, for masking. */
import { certainSecretsOf, isDistinctive, secretAttributesOf, valuesOf, type Value } from "../secrets/detect.ts";
import { flowsOf } from "../secrets/flows.ts";
import type { Known } from "../secrets/mask.ts";
import { specPlace, type Flows } from "../secrets/place.ts";
import { valueFinder, type Range } from "../secrets/spans.ts";
import { valuesInYaml } from "../secrets/yaml.ts";
import { decodeText } from "../text/decode.ts";
import type { GitObject } from "./kinds.ts";

/** For a diff, pass the objects of both sides. */
export function knownSecrets(...revisions: (readonly GitObject[])[]): Known {
  const objects = revisions.flat();
  const valuesIn = (some: GitObject[], flows?: Flows): Value[] =>
    some.flatMap(({ spec }) => [...valuesOf(spec, specPlace(flows))]);
  const flows = flowsOf(valuesIn(objects.filter(({ kind }) => kind === "Blueprint")));
  // Inventories can be large, and only messages need their values.
  let find: Known["find"];
  return { ...flows, find: (text) => (find ??= finderOf(valuesIn(objects, flows)))(text) };
}

function finderOf(values: readonly Value[]): (text: string) => Range[] {
  const attributes = values.flatMap(secretAttributesOf);
  const secrets = [...values.flatMap(certainSecretsOf), ...attributes.map(({ value }) => value)].filter(isDistinctive);
  const anywhere = valueFinder(secrets.flatMap((it) => [it, JSON.stringify(it).slice(1, -1)]));
  // A short or ordinary value is recognized only after its attribute's name.
  const named = valueFinder(
    attributes.flatMap(({ name, value }) => [`${name}: ${value}`, `${name}: ${JSON.stringify(value)}`]),
  );
  return (text) => [
    ...anywhere(text),
    ...named(text).map(({ start, end }) => ({ start: text.indexOf(": ", start) + 2, end })),
  ];
}

export const readsParameters = (text: string): boolean => /\bparameters[.[]/.test(text);

/** Reads the raw files instead of the objects, because an invalid revision may lack objects. */
export const flowsOfFiles = (files: readonly { bytes?: Uint8Array | undefined }[]): Flows =>
  flowsOf(
    files.flatMap(({ bytes }) => {
      const text = bytes === undefined ? "" : decodeText(bytes);
      return readsParameters(text) ? valuesInYaml(text) : [];
    }),
  );
