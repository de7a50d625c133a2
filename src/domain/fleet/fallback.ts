/** Renders one configuration for all pods of a fleet. Values that differ between pods become environment references. */
import type { Fleet } from "../gitops/kinds.ts";
import { pathText } from "../gitops/parse/yaml-convert.ts";
import { inventories, type Objects } from "../gitops/snapshot.ts";
import { valueAt } from "../value-at.ts";
import type { FleetAgent } from "./agent.ts";
import type { Identity } from "./assign.ts";
import { recipeOf, type Recipe } from "./blueprint.ts";
import { leavesOf, type Leaf, type Origin } from "./config-tree.ts";
import { renderText } from "./render.ts";
import { parametersFor, scopeFor } from "./scope.ts";
import { compileTemplate, TemplateError, withoutLeadingDots } from "./template.ts";
import { uncounted } from "./count-services.ts";

export type FallbackFacts = {
  /** Null means that no pod has the attribute. */
  attributes: Readonly<Record<string, string | null>>;
  /** The version of the collector in the image, which runs the fallback. */
  version: string | undefined;
  /** False if the user states that no pod has an inventory entry. */
  mayHaveInventory: boolean;
};

/** The collector chart sets these variables in every pod. */
const POD_ATTRIBUTES = {
  "host.name": "${env:MYRIARCH_HOST_NAME}",
  "k8s.node.name": "${env:K8S_NODE_NAME}",
  "k8s.pod.name": "${env:OTEL_K8S_POD_NAME}",
  "k8s.namespace.name": "${env:OTEL_K8S_NAMESPACE}",
  "os.type": "linux",
};
const FIELD_ATTRIBUTES = new Map([
  ["hostName", "host.name"],
  ["os", "os.type"],
  ["arch", "host.arch"],
  ["instanceUid", "service.instance.id"],
]);
const NO_IDENTITY: Identity = { labels: {}, entry: undefined, conflict: undefined };

type Path = readonly string[];
/** `isComputed`: a filter or a tag uses the value, so a reference cannot stand in for it. */
type Use = { origin: Origin; path: Path; isComputed: boolean };

export function renderFallback(
  snapshot: Objects,
  fleet: Fleet,
  given: FallbackFacts,
): { text: string } | { problems: string[] } {
  const facts = { ...given, attributes: { ...POD_ATTRIBUTES, ...given.attributes } };
  const [agent, version] = [podOf(facts.attributes), facts.version ?? ""];
  const recipe = recipeOf(snapshot, fleet.spec.blueprint);
  const uses = recipe === undefined ? [] : usesOf(recipe, fleet, agent, version);
  const problems = uses.flatMap((use) => {
    const problem =
      factProblem(use, facts) ?? (facts.mayHaveInventory ? inventoryProblem(use.path, snapshot, fleet) : undefined);
    return problem === undefined ? [] : [`blueprint ${use.origin.blueprint}, ${pathText(use.origin.path)}: ${problem}`];
  });
  if (problems.length > 0) return { problems: [...new Set(problems)] };
  // The image may lack the components that count.
  const rendered = renderText(snapshot, uncounted(fleet), agent, version, NO_IDENTITY);
  return "text" in rendered ? { text: rendered.text } : { problems: rendered.problems.map(({ message }) => message) };
}

const podOf = (attributes: FallbackFacts["attributes"]): FleetAgent => ({
  uid: attributes["service.instance.id"] ?? "",
  hostName: attributes["host.name"] ?? "",
  os: attributes["os.type"] ?? "",
  arch: attributes["host.arch"] ?? "",
  serviceName: "",
  version: "",
  credential: "",
  credentialLabels: {},
  attributes: Object.fromEntries(Object.entries(attributes).filter(([, value]) => value !== null)),
});

/** The variables of every condition, and of the templates that remain after merging. */
function usesOf(recipe: Recipe, fleet: Fleet, agent: FleetAgent, version: string): Use[] {
  const { values } = parametersFor(recipe.declarations, fleet, NO_IDENTITY);
  const scope = scopeFor(fleet, values, agent, NO_IDENTITY, version);
  const applies = recipe.fragments.map(
    ({ when }) => when === undefined || unlessInvalid(() => when.isTrue?.(scope)) === true,
  );
  return [
    ...recipe.fragments.flatMap(
      ({ when }) => when?.reads.map((path) => ({ origin: when.origin, path, isComputed: true })) ?? [],
    ),
    ...leavesOf(recipe.merged(applies).tree).flatMap(usesOfLeaf),
  ];
}

/**
 * Matches a template output that inserts one agent field unchanged, optionally with a literal default. An output after
 * `$` is excluded, because the inserted reference would become the escape `$${`.
 */
const PLAIN_OUTPUT =
  /(?<!\$)(?:\{\{|(?<!\$\s+)\{\{-)\s*agent\.(?:\w+|attributes(?:\.\w+|\[\s*(?:"[^"]*"|'[^']*')\s*\]))\s*(?:\|\s*default:\s*(?:"[^"]*"|'[^']*')\s*)?-?\}\}/g;

function usesOfLeaf({ text, origin, compiled }: Leaf): Use[] {
  const reads = compiled?.reads ?? [];
  // Captured output can pass through a filter later.
  const rest = /\{%-?\s*capture\b/.test(text) ? text : withoutLeadingDots(text).replace(PLAIN_OUTPUT, "x");
  const computed = new Set((unlessInvalid(() => compileTemplate(rest).reads) ?? reads).map((path) => path.join("\n")));
  return reads.map((path) => ({ origin, path, isComputed: computed.has(path.join("\n")) }));
}

/** Ignores template errors, which rendering reports later. */
function unlessInvalid<T>(work: () => T): T | undefined {
  try {
    return work();
  } catch (error) {
    if (error instanceof TemplateError) return undefined;
    throw error;
  }
}

function factProblem(
  { path: [root, field = "", member], isComputed }: Use,
  { attributes, version }: FallbackFacts,
): string | undefined {
  if (root === "version" && version === undefined)
    return "reads the version. Pass the image's collector version with --collector-version.";
  if (root !== "agent") return undefined;
  const key = field === "attributes" ? member : FIELD_ATTRIBUTES.get(field);
  if (key === undefined) return "reads all attributes, which differ between pods. Read each attribute by its name.";
  if (!Object.hasOwn(attributes, key))
    return `reads ${key}. Pass --attribute ${key}=VALUE, or --without-attribute ${key} if no pod has it.`;
  if (!isComputed || attributes[key]?.includes("${") !== true) return undefined;
  return `computes with ${key}, which is known only when a pod starts. Insert it unchanged, or pass --attribute ${key}=VALUE if all pods share one value.`;
}

function inventoryProblem(path: Path, snapshot: Objects, fleet: Fleet): string | undefined {
  if (path[0] !== "inventory" && path[0] !== "parameters") return undefined;
  const inEntry = path[0] === "inventory" ? path.slice(1, 3) : path.slice(0, 2);
  const selected = Object.entries(fleet.spec.selector.matchLabels ?? {});
  const entry = inventories(snapshot)
    .flatMap(({ spec }) => spec.entries)
    .filter((it) => selected.every(([key, value]) => (valueAt(it, ["labels", key]) ?? value) === value))
    .find((it) => valueAt(it, inEntry) !== undefined);
  if (entry === undefined) return undefined;
  return `reads ${path.join(".")}, which the inventory sets for ${entry.host}. Pass --no-inventory to render for pods without an entry.`;
}
