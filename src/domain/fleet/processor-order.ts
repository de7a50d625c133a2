/** The order of processors: a fragment's `insert`, and the warning when appending does not keep a fragment's order. */
import type { Insertion } from "../gitops/kinds/blueprint.ts";
import { isPlainMap, type Plain, type PlainMap } from "../gitops/parse/plain-json.ts";
import type { Fragment } from "./blueprint.ts";
import { isTreeMap, type Origin } from "./config-tree.ts";
import { treeAt } from "./merge-trees.ts";
import type { RenderProblem, RenderWarning } from "./render-problem.ts";

const mapAt = (map: Plain | undefined, key: string): PlainMap => {
  const value = isPlainMap(map) && Object.hasOwn(map, key) ? map[key] : undefined;
  return isPlainMap(value) ? value : {};
};
const pipelinesOf = (config: Plain): PlainMap => mapAt(mapAt(config, "service"), "pipelines");

function processorsOf(pipelines: PlainMap, name: string): Plain[] {
  const { processors } = mapAt(pipelines, name);
  return Array.isArray(processors) ? processors : [];
}

const below = (origin: Origin, ...path: (string | number)[]): Origin => ({
  ...origin,
  path: [...origin.path, ...path],
});

/** Applies the insertions of `fragments` to a rendered configuration, so that they also work on lists from templates. */
export function insertProcessors(config: Plain, fragments: readonly Fragment[], problems: RenderProblem[]): Plain {
  if (!isPlainMap(config) || fragments.every(({ insert }) => insert.length === 0)) return config;
  let pipelines = pipelinesOf(config);
  for (const { insert, origin } of fragments) {
    for (const [index, insertion] of insert.entries()) {
      const refuse = (message: string): void =>
        void problems.push({ code: "invalid_config", message, origin: below(origin, "insert", index) });
      pipelines = withInsertion(pipelines, insertion, refuse);
    }
  }
  return { ...config, service: { ...mapAt(config, "service"), pipelines } };
}

function withInsertion(pipelines: PlainMap, insertion: Insertion, refuse: (message: string) => void): PlainMap {
  const { processor, before, after } = insertion;
  const anchor = before ?? after ?? "";
  const hasAnchor = (name: string): boolean => processorsOf(pipelines, name).includes(anchor);
  const names = insertion.pipelines ?? Object.keys(pipelines).filter(hasAnchor);
  if (names.length === 0) refuse(`cannot insert ${processor}: no pipeline has the processor ${anchor}`);
  const changed = names.flatMap((name): [string, Plain][] => {
    if (!hasAnchor(name)) {
      const lacks = Object.hasOwn(pipelines, name) ? `has no processor ${anchor}` : "does not exist";
      refuse(`cannot insert ${processor}: the pipeline ${name} ${lacks}`);
      return [];
    }
    const others = processorsOf(pipelines, name).filter((id) => id !== processor);
    const processors = others.toSpliced(others.indexOf(anchor) + (before === undefined ? 1 : 0), 0, processor);
    return [[name, { ...mapAt(pipelines, name), processors }]];
  });
  return { ...pipelines, ...Object.fromEntries(changed) };
}

/** One warning for each list of processors that a fragment writes in another order than the rendered one. */
export function findReordered(config: Plain, fragments: readonly Fragment[]): RenderWarning[] {
  const pipelines = pipelinesOf(config);
  return fragments.flatMap(({ config: layer, origin }) => {
    const own = treeAt(layer, ["service", "pipelines"]);
    return Object.entries(isTreeMap(own) ? own : {}).flatMap(([name, pipeline]): RenderWarning[] => {
      const list = treeAt(pipeline, ["processors"]);
      if (!Array.isArray(list)) return [];
      const rendered = processorsOf(pipelines, name).filter((id) => typeof id === "string");
      const written = [...new Set(list.filter((id) => typeof id === "string"))].filter((id) => rendered.includes(id));
      const at = written.findIndex((id, k) => k > 0 && rendered.indexOf(id) < rendered.indexOf(written[k - 1] ?? ""));
      if (at === -1) return [];
      const [first, second] = [written[at - 1], written[at]];
      return [
        {
          code: "processor_order",
          message: `the fragment lists ${first} before ${second}, but fragments append, and the pipeline ${name} runs [${rendered.join(", ")}]`,
          hint: `add insert: [{processor: ${first}, before: ${second}, pipelines: [${name}]}] to the fragment`,
          origin: below(origin, "config", "service", "pipelines", name, "processors"),
        },
      ];
    });
  });
}
