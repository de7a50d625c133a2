/**
 * The Git objects that define a fleet's configuration. They are compared directly for a fleet without hosts, which has
 * no rendered configurations.
 */
import { chainOf } from "../gitops/chain.ts";
import { canonicalJson } from "../gitops/parse/plain-json.ts";
import { findObject, fleets, inventories, type Objects } from "../gitops/snapshot.ts";
import { matches } from "../fleet/selector.ts";
import type { Selector } from "../gitops/kinds/fields.ts";
import type { InventoryEntry } from "../gitops/kinds/inventory.ts";

/** The fleet and its blueprints, as `Kind/name`. Inventories are not included. */
export function inputsOf(objects: Objects, fleet: string): string[] {
  const chain = chainOf(objects, findObject(objects, "Fleet", fleet)?.spec.blueprint ?? "");
  return [`Fleet/${fleet}`, ...(chain.ok ? chain.blueprints : []).map(({ name }) => `Blueprint/${name}`)];
}

/** Whether the fleet's version, parameters, counting or blueprints differ between two snapshots. True if either is missing. */
export function isRedefined(before: Objects | undefined, after: Objects | undefined, name: string): boolean {
  return before === undefined || after === undefined || definitionOf(before, name) !== definitionOf(after, name);
}

function definitionOf(snapshot: Objects, name: string): string {
  const spec = findObject(snapshot, "Fleet", name)?.spec;
  if (spec === undefined) return "";
  const chain = chainOf(snapshot, spec.blueprint);
  const blueprints = chain.ok ? chain.blueprints.map((blueprint) => blueprint.spec) : [];
  return canonicalJson([spec.version ?? null, spec.parameters, spec.countServices ?? null, blueprints]);
}

/** Whether the inventory changed. That can affect any fleet, because its next host may get variables from there. */
export const hasNewInventory = (before: Objects | undefined, after: Objects | undefined): boolean =>
  before === undefined || after === undefined || inventoryOf(before) !== inventoryOf(after);

/** The fleets without hosts that a commit changes, unless `head` has since reverted that. */
export function hostlessFleets(
  { before, after, head }: Record<"before" | "after" | "head", Objects>,
  withHosts: ReadonlySet<string | null>,
  hostNames: ReadonlySet<string>,
  isTouched: (fleet: string) => boolean,
): string[] {
  const empty = fleets(head).filter(({ name }) => !withHosts.has(name));
  const entries = empty.length === 0 ? [] : [after, head].map((later) => changedEntries(before, later, hostNames));
  return empty
    .filter(
      ({ name, spec }) =>
        (isTouched(name) && isRedefined(before, after, name) && isRedefined(before, head, name)) ||
        entries.every((all) => all.some((entry) => maySelect(spec.selector, entry))),
    )
    .map(({ name }) => name);
}

/** The inventory entries that a commit adds, changes or removes, for hosts that the server does not know. */
function changedEntries(before: Objects, after: Objects, known: ReadonlySet<string>): InventoryEntry[] {
  if (!hasNewInventory(before, after)) return [];
  const read = (snapshot: Objects): Map<string, InventoryEntry> =>
    new Map(
      inventories(snapshot)
        .flatMap(({ spec }) => spec.entries.filter(({ host }) => !known.has(host)))
        .map((entry) => [canonicalJson(entry), entry]),
    );
  const [was, is] = [read(before), read(after)];
  return [...was, ...is].flatMap(([text, entry]) => (was.has(text) && is.has(text) ? [] : entry));
}

/** Whether the entry's host could join the fleet. Only the entry's own labels are known, so no others rule it out. */
function maySelect({ matchLabels = {}, matchExpressions = [] }: Selector, { labels }: InventoryEntry): boolean {
  const isKnown = (key: string): boolean => Object.hasOwn(labels, key);
  const known = Object.fromEntries(Object.entries(matchLabels).filter(([key]) => isKnown(key)));
  return matches({ matchLabels: known, matchExpressions: matchExpressions.filter(({ key }) => isKnown(key)) }, labels);
}

const inventoryTexts = new WeakMap<Objects, string>();

/** Cached, because an inventory can be large and this is called for every fleet without hosts. */
function inventoryOf(snapshot: Objects): string {
  const text = inventoryTexts.get(snapshot) ?? canonicalJson(inventories(snapshot).map(({ spec }) => spec));
  inventoryTexts.set(snapshot, text);
  return text;
}
