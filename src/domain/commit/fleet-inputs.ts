/** What in Git defines a fleet's configuration. A fleet without hosts has no rendered result to compare instead. */
import { chainOf } from "../gitops/chain.ts";
import { canonicalJson } from "../gitops/parse/plain-json.ts";
import { findObject, inventories, type Objects } from "../gitops/snapshot.ts";

/** As `Kind/name`, apart from the inventory. */
export function inputsOf(objects: Objects, fleet: string): string[] {
  const chain = chainOf(objects, findObject(objects, "Fleet", fleet)?.spec.blueprint ?? "");
  return [`Fleet/${fleet}`, ...(chain.ok ? chain.blueprints : []).map(({ name }) => `Blueprint/${name}`)];
}

/** Whether a host of this fleet could get something else. */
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

/** Any fleet's next host may take variables from the inventory. */
export const hasNewInventory = (before: Objects | undefined, after: Objects | undefined): boolean =>
  before === undefined || after === undefined || inventoryOf(before) !== inventoryOf(after);

const inventoryTexts = new WeakMap<Objects, string>();

/** Remembered, because an inventory can be large and each empty fleet asks. */
function inventoryOf(snapshot: Objects): string {
  const text = inventoryTexts.get(snapshot) ?? canonicalJson(inventories(snapshot).map(({ spec }) => spec));
  inventoryTexts.set(snapshot, text);
  return text;
}
