/** Turns a collector's own configuration files into copies that behave the same under the supervisor. */
import { isMap as isMapNode, isScalar, isSeq, parseDocument, type Document } from "yaml";
import { typeOf } from "../collector/id.ts";
import { isMap } from "../agents/config-compare.ts";
import {
  enabledExtensions,
  expandVariables,
  mergeConfigLayers,
  type Environment,
} from "../updater/collector-launch.ts";
import { valueAt } from "../value-at.ts";

export type ConfigFacts = {
  /** The origin of this installation's server. */
  server: string;
  environment: Environment;
  /** The collector's `--feature-gates` options. */
  args: readonly string[];
};
/** `removed` and `renamed` are the IDs of `opamp` extensions in the original. */
export type AdoptedConfigs = { configs: string[]; removed: string[]; renamed: string[] };

/** The supervisor merges its own extension into one that has this ID. */
const SUPERVISOR_ID = "opamp";
export const RENAMED_ID = "opamp/adopted";
const ENABLED = ["service", "extensions"];
const UNEDITABLE =
  "its opamp extension cannot be removed from the copy of its configuration, because of a YAML error, an anchor or a " +
  "reference to another file. Remove the extension from the configuration first";

/**
 * Removes each `opamp` extension that reports to our server, which would list the host twice. One that reports elsewhere
 * is kept. A file that needs no change is copied byte for byte. Throws if the extension cannot be removed.
 */
export function adoptedConfigs(texts: readonly string[], facts: ConfigFacts): AdoptedConfigs {
  const layers = texts.map(dataOf);
  if (texts.some((text, index) => layers[index] === undefined && text.includes("opamp"))) throw new Error(UNEDITABLE);
  const merged = mergeConfigLayers(layers);
  const ids = opampIds(merged);
  const removed = ids.filter((id) => !reportsElsewhere(valueAt(merged, ["extensions", id]), facts));
  const renamed = ids.filter((id) => id === SUPERVISOR_ID && !removed.includes(id));
  if (ids.length > 0 && layers.some((layer) => typeof valueAt(layer, ["extensions"]) === "string"))
    throw new Error(UNEDITABLE);
  // The collector uses only the last list of enabled extensions, but the supervisor would merge all lists.
  const appends = facts.args.some((arg) => /[=,+]confmap\.enableMergeAppendOption/.test(arg));
  const lastList = appends ? -1 : layers.findLastIndex((layer) => Array.isArray(valueAt(layer, ENABLED)));
  const configs = texts.map((text, index) =>
    edited(text, (document) => {
      if (index < lastList && isSeq(document.getIn(ENABLED))) document.deleteIn(ENABLED);
      for (const id of removed) replaceExtension(document, id, undefined);
      for (const id of renamed) replaceExtension(document, id, RENAMED_ID);
    }),
  );
  const left = opampIds(mergeConfigLayers(configs.map(dataOf)));
  if ([...removed, ...renamed].some((id) => left.includes(id))) throw new Error(UNEDITABLE);
  return { configs, removed, renamed };
}

/** Scalars stay as they are written, because the collector reads 0755 and large numbers differently than YAML 1.2. */
const parse = (text: string): Document =>
  parseDocument(text, { schema: "failsafe", customTags: ["null"], merge: true, logLevel: "error" });

/** Undefined if the text is not valid YAML. */
function dataOf(text: string): unknown {
  const document = parse(text);
  try {
    return document.errors.length === 0 ? document.toJS({ maxAliasCount: 10_000 }) : undefined;
  } catch {
    return undefined;
  }
}

function opampIds(config: unknown): string[] {
  if (!isMap(config)) return [];
  const defined = isMap(config["extensions"]) ? Object.keys(config["extensions"]) : [];
  return [...new Set([...defined, ...enabledExtensions(config)])].filter((id) => typeOf(id) === "opamp");
}

/**
 * True only if the extension certainly reports to another server: its address is valid and not ours, and it has none of
 * our tokens.
 */
function reportsElsewhere(extension: unknown, { server, environment }: ConfigFacts): boolean {
  const endpoint =
    valueAt(extension, ["server", "ws", "endpoint"]) ?? valueAt(extension, ["server", "http", "endpoint"]);
  if (typeof endpoint !== "string") return false;
  const url = URL.parse(expandVariables(endpoint, environment).replace(/^ws/i, "http"));
  if (url === null || !/^https?:$/.test(url.protocol) || url.host === new URL(server).host) return false;
  return !/\bmyr_/.test(expandVariables(JSON.stringify(extension), environment));
}

/** Renames an extension, or removes it if `next` is undefined. */
function replaceExtension(document: Document, id: string, next: string | undefined): void {
  const [defined, enabled] = [document.get("extensions"), document.getIn(ENABLED)];
  const isIt = (node: unknown): boolean => isScalar(node) && node.value === id;
  const names = [
    ...(isMapNode(defined) ? defined.items.map(({ key }) => key) : []),
    ...(isSeq(enabled) ? enabled.items : []),
  ];
  if (next !== undefined) {
    for (const name of names.filter(isIt).filter(isScalar)) name.value = next;
    return;
  }
  if (isMapNode(defined)) defined.delete(id);
  if (isSeq(enabled)) enabled.items = enabled.items.filter((item) => !isIt(item));
}

function edited(text: string, edit: (document: Document) => void): string {
  if (dataOf(text) === undefined) return text;
  const document = parse(text);
  const print = (): string => document.toString({ lineWidth: 0, flowCollectionPadding: false });
  const before = print();
  edit(document);
  try {
    return print() === before ? text : print();
  } catch {
    throw new Error("its extensions define a YAML anchor that is used elsewhere. Move that anchor out of them");
  }
}
