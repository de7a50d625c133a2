/** Finds the receivers and exporters of one configuration in another, whatever their IDs are there. */
import { usedIds, wiringOf, type Wiring } from "../collector/config.ts";
import { currentType, parseId } from "../collector/id.ts";
import { listenersOf, type Listener } from "../collector/listeners.ts";
import { canonicalJson, type PlainMap } from "../gitops/parse/plain-json.ts";
import { valueAt } from "../value-at.ts";
import { factsKey, factsOf, type Fact } from "./connection-facts.ts";

type Kind = "receivers" | "exporters";
/** A receiver or exporter. `place`, `identity` and `settings` can contain secrets, so they are only compared. */
export type Terminal = {
  id: string;
  type: string;
  facts: Fact[];
  listeners: Listener[];
  /** Its source or destination. */
  place: string;
  /** Its place, tenant and credentials. */
  identity: string;
  settings: string;
  /** The signals that the component carries, which distinguish otherwise equal components. */
  signals: string;
};

/** The receivers or exporters that pipelines use for `signal`, or for any signal if it is omitted. */
export const terminalsOf = (wiring: Wiring, kind: Kind, signal?: string): Terminal[] =>
  usedIds(wiring, kind, signal).map((id) => {
    const type = currentType(kind, id);
    const settings = valueAt(wiring.config, [kind, id]) ?? {};
    const signals = [...new Set(wiring.pipelines.flatMap((it) => (it[kind].includes(id) ? it.signal : [])))];
    const facts = factsOf(settings, valueAt(wiring.config, ["extensions"]), signal === undefined ? signals : [signal]);
    const listeners = kind === "receivers" ? listenersOf(kind, id, settings) : [];
    const place =
      listeners.length > 0
        ? listeners.map(({ protocol, host, port }) => `${protocol} ${host} ${port}`).join()
        : factsKey(facts.filter((it) => it.kind === "destination"));
    return {
      id,
      type,
      facts,
      listeners,
      place: `${type} ${place}`,
      identity: `${type} ${place} ${factsKey(facts.filter((it) => it.kind !== "destination" && it.kind !== "encoding"))}`,
      settings: `${type} ${canonicalJson(settings)}`,
      signals: signals.toSorted().join(),
    };
  });

type Likeness = (it: Terminal) => string;
const nameOf: Likeness = ({ id, type }) => `${type}/${parseId(id).name ?? ""}`;

/** Keys for matching an old component with a new one, strictest first. */
const SAME_PLACE: readonly Likeness[] = [
  (it) => `${it.id} ${it.identity}`,
  (it) => `${nameOf(it)} ${it.identity}`,
  (it) => `${it.signals} ${it.settings} ${it.identity}`,
  (it) => `${it.signals} ${it.identity}`,
  (it) => `${nameOf(it)} ${it.place}`,
  (it) => it.identity,
  (it) => `${it.signals} ${it.place}`,
  (it) => it.place,
];
/** Also matches a component that keeps its name but changes its source or destination. */
export const SAME_PLACE_OR_NAME: readonly Likeness[] = [...SAME_PLACE, nameOf];

/** Maps old components to new ones. Each component is in at most one pair. */
export function pairUp(
  before: readonly Terminal[],
  after: readonly Terminal[],
  likenesses: readonly Likeness[],
): Map<Terminal, Terminal> {
  const pairs = new Map<Terminal, Terminal>();
  const free = new Set(after);
  for (const keyOf of likenesses) {
    const candidates = Map.groupBy(free, keyOf);
    for (const old of before) {
      const now = pairs.has(old) ? undefined : candidates.get(keyOf(old))?.shift();
      if (now === undefined) continue;
      pairs.set(old, now);
      free.delete(now);
    }
  }
  return pairs;
}

/** Old ID to new ID, for the components that have another ID and the same source or destination. */
export function renamesOf(before: PlainMap, after: PlainMap, kind: Kind): Map<string, string> {
  const pairs = pairUp(terminalsOf(wiringOf(before), kind), terminalsOf(wiringOf(after), kind), SAME_PLACE);
  return new Map([...pairs].flatMap(([old, now]) => (old.id === now.id ? [] : [[old.id, now.id]])));
}
