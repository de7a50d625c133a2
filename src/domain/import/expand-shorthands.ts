/** Writes out the collector's shorthands, `a::b` keys and `a,b` component lists, so that layers merge key by key. */
import { isMap, isScalar, Pair, Scalar, YAMLMap, YAMLSeq } from "yaml";
import { componentList, type Path } from "./collector-file.ts";
import { joinComments, keyText, type ConfigMap } from "./config-text.ts";

/** Aliases must have been expanded. A repeated key is merged into its first occurrence. */
export function expandShorthands(map: ConfigMap, path: Path = []): void {
  const pairs = new Map<string, Pair>();
  for (const pair of map.items.map(nested)) {
    const known = pairs.get(keyText(pair));
    if (known === undefined) pairs.set(keyText(pair), pair);
    else mergeInto(known, pair);
  }
  map.items = [...pairs.values()];
  for (const pair of map.items) {
    const { value } = pair;
    const below = [...path, keyText(pair)];
    if (isMap(value)) expandShorthands(value, below);
    if (!isScalar(value)) continue;
    const ids = componentList(value.value, below);
    if (ids === undefined) continue;
    const items = ids.map((id) => scalarAt(value, id));
    pair.value = Object.assign(new YAMLSeq(), { items, flow: true, comment: value.comment });
  }
}

function mergeInto(known: Pair, { key, value }: Pair): void {
  if (isScalar(known.key) && isScalar(key))
    known.key.commentBefore = joinComments(known.key.commentBefore, key.commentBefore);
  if (!isMap(known.value) || !isMap(value)) {
    known.value = value;
    return;
  }
  // The parser gives the comment above a map's first key to the map.
  const first = value.items[0]?.key;
  if (isScalar(first)) first.commentBefore = joinComments(value.commentBefore, first.commentBefore);
  known.value.comment = joinComments(known.value.comment, value.comment);
  if (value.flow !== true) known.value.flow = false;
  for (const item of value.items) known.value.items.push(item);
}

const scalarAt = ({ range }: Scalar, value: unknown): Scalar => Object.assign(new Scalar(value), { range });

/** Expands one level of a key: `a::b::c: 1` becomes `a: {b::c: 1}`. */
function nested(pair: Pair): Pair {
  const [first, ...rest] = keyText(pair).split("::");
  if (rest.length === 0 || !isScalar(pair.key)) return pair;
  pair.key.value = rest.join("::");
  return new Pair(scalarAt(pair.key, first), Object.assign(new YAMLMap(), { items: [pair] }));
}
