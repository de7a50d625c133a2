/** Knowledge of collector components belongs to src/domain/collector. Other code may name a type that it emulates. */
import { CATALOG } from "../../src/domain/collector/catalog/catalog.ts";
import { typeOf } from "../../src/domain/collector/id.ts";
import { matching, type OwnerRule } from "./owners.ts";

const TYPES = new Set(Object.values(CATALOG).flatMap((rows) => Object.keys(rows).map(typeOf)));
/** These types are also everyday words of this code, so they make no list among themselves. */
const EVERYDAY = new Set("attributes count interval lookup resource schema span sum".split(" "));

/** Each pattern finds a group, and then the words that are its members. */
const GROUPS: [group: RegExp, member: RegExp][] = [
  // An array, the cases of a switch, or a chain of comparisons.
  [/"\w+"(?:(?:,\s*|:\s*case |\s*(?:\|\||&&)\s*[\w.()]+ [!=]== )"\w+")+/g, /(?<=")\w+(?=")/g],
  // Alternatives in a regular expression.
  [/\w+(?:\|\w+)+/g, /\w+/g],
  // A string that is split into words.
  [/words\(\s*["`][\w\s]+["`]|["`][\w\s]+["`]\s*\.split/g, /\w+/g],
  // The keys of a constant table.
  [/^(?:export )?const (?:[A-Z_]+\b|\w+: \w+<)[^]*?;$/gm, /(?<=[{,]\s+(?:"\w+\/)?)\w+(?="?: )|(?<=\[")\w+(?=",)/g],
];

const listsIn: OwnerRule["find"] = (code) =>
  GROUPS.flatMap(([group, member]) =>
    (code.match(group) ?? []).flatMap((text) => {
      const types = [...new Set((text.match(member) ?? []).map(typeOf))].filter((it) => TYPES.has(it));
      return types.length > 1 && types.some((it) => !EVERYDAY.has(it)) ? types.join(", ") : [];
    }),
  );

export const COMPONENT_RULES: OwnerRule[] = [
  {
    what: "keep a list of component types",
    find: listsIn,
    // The tour writes a pipeline, as a user would.
    owners: ["src/domain/collector/catalog/", "src/demo/tour/lose-data.ts"],
    advice: "Add a column to src/domain/collector/catalog, and read it with rowOf.",
    examples: {
      refused: [
        'new Set(["debug", "custom", "nop"])',
        'words("batch interval")',
        "/^(?:health_check|healthcheckv2)/",
        'type === "tcplog" || type === "udplog"',
        "const PORTS = {\n  splunk_hec: 8088,\n  zipkin: 9411,\n};",
        'const WAITS = new Map([["batch", 1], ["tailsampling", 2]]);',
      ],
      accepted: ['typeOf(id) === "tailsampling"', '["resource", "attributes"]', '// ["debug", "nop"]'],
    },
  },
  {
    what: "parse a component's ID",
    find: matching(
      /\b(?:id|receiver|processor|exporter|connector|extension|pipeline)\.(?:split|indexOf)\("\/"(?!\)\.map)/g,
      /\.replace\(\/\\\/\.\*\//g,
      /\\\/\|\$\)\/\.test\(id\)/g,
    ),
    owners: ["src/domain/collector/id.ts"],
    advice: "Use parseId or typeOf from src/domain/collector/id.ts.",
    examples: {
      refused: ['id.split("/")[0]', String.raw`it.replace(/\/.*/s, "")`, String.raw`/^nop(?:\/|$)/.test(id)`],
      accepted: ['path.split("/")'],
    },
  },
  {
    what: "reach into service.pipelines",
    find: matching(
      /(?<!path: \[")\bservice"?\)?,\s*"pipelines"|(?<![A-Z]\w*)\["pipelines"\]|\bservice\??\.pipelines(?=[),;[]| \?\?)|At\(\w+, "service\.pipelines/g,
    ),
    owners: [
      "src/domain/collector/config.ts",
      // These edit a configuration.
      "src/domain/adoption/without-nop.ts",
      "src/domain/fleet/processor-order.ts",
      "src/domain/import/effective-config.ts",
      "src/domain/sampling/tap.ts",
      // These need what the parser drops: malformed parts, and line numbers.
      "src/domain/fleet/collector-config.ts",
      "src/domain/fleet-view/pipelines.ts",
      // It imitates a collector, and a user who edits a blueprint.
      "src/demo/",
    ],
    advice: "Use pipelinesOf, listedIds or usedComponents from src/domain/collector/config.ts.",
    examples: {
      refused: ['valueAt(config, ["service", "pipelines"])', 'service["pipelines"]', "keys(config.service?.pipelines)"],
      accepted: ["graph.pipelines", 'path: ["service", "pipelines", name]', 'FlowGraph["pipelines"]'],
    },
  },
];
