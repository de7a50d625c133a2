/**
 * The Git objects that define a fleet's configuration. They are compared directly for a fleet without hosts, which has
 * no rendered configurations.
 */
import { chainOf } from "../gitops/chain.ts";
import { canonicalJson } from "../gitops/parse/plain-json.ts";
import { findObject, inventories, type Objects } from "../gitops/snapshot.ts";

/** The fleet and its blueprints, as `Kind/name`. Inventories are not included. */
export function inputsOf(objects: Objects, fleet: string): string[] {
  const chain = chainOf(objects, findObject(objects, "Fleet", fleet)?.spec.blueprint ?? "");
  return [`Fleet/${fleet}`, ...(chain.ok ? chain.blueprints : []).map(({ name }) => `Blueprint/${name}`)];
}

/** Whether the fleet's version, parameters or blueprints differ between two snapshots. True if either is missing. */
export function isRedefined(before: Objects | undefined, after: Objects | undefined, name: string): boolean {
  return before === undefined || after === undefined || definitionOf(before, name) !== definitionOf(after, name);
}

function definitionOf(snapshot: Objects, name: string): string {
  const spec = findObject(snapshot, "Fleet", name)?.spec;
  if (spec === undefined) return "";
  const chain = chainOf(snapshot, spec.blueprint);
  const blueprints = chain.ok ? chain.blueprints.map((blueprint) => blueprint.spec) : [];
  return canonicalJson([spec.version ?? null, spec.parameters, blueprints]);
}

/** Whether the inventory changed. That can affect any fleet, because its next host may get variables from there. */
export const hasNewInventory = (before: Objects | undefined, after: Objects | undefined): boolean =>
  before === undefined || after === undefined || inventoryOf(before) !== inventoryOf(after);

const inventoryTexts = new WeakMap<Objects, string>();

/** Cached, because an inventory can be large and this is called for every fleet without hosts. */
function inventoryOf(snapshot: Objects): string {
  const text = inventoryTexts.get(snapshot) ?? canonicalJson(inventories(snapshot).map(({ spec }) => spec));
  inventoryTexts.set(snapshot, text);
  return text;
}
