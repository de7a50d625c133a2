/**
 * Checks that a collector can start with a configuration, before it is offered: it is a map, each pipeline uses only
 * defined components, no pipeline is empty, and each connector joins two pipelines. Other checks cover only what every
 * collector rejects, whatever its components. Parts that the collector loads itself
 * (`${file:/etc/otel/exporters.yaml}`) are not checked.
 */
import { COMPONENT_SECTIONS } from "../collector/catalog/catalog.ts";
import { decodeKey, isLargeInteger, isPlainMap, type Plain, type PlainMap } from "../gitops/parse/plain-json.ts";
import { closest } from "../config/closest.ts";
import { validateComponentName, validatePipelineName } from "./component-name.ts";

export type ConfigProblem = { path: string[]; message: string; hint?: string };

const NULL_HINT =
  "a written null removes a component that an earlier layer defines; use {} for a component without settings";

/** Everything that is wrong with a rendered configuration. */
export function validateCollectorConfig(config: Plain): ConfigProblem[] {
  if (!isPlainMap(config)) return [{ path: [], message: "the rendered configuration is not a map" }];
  if (Object.keys(config).length === 0) {
    return [{ path: [], message: "the rendered configuration is empty, which would stop the collector" }];
  }
  const shape = [
    ...validateTopLevel(config),
    ...[...SECTIONS, "service"].flatMap((key) => mustBeMap(config, key, [key])),
  ];
  if (shape.some(({ path }) => path[0] !== undefined && Object.hasOwn(config, path[0]) && isSection(path[0]))) {
    return shape;
  }
  return [...shape, ...SECTIONS.flatMap((section) => validateDefinitions(config, section)), ...validateService(config)];
}

const SECTIONS = COMPONENT_SECTIONS;
type Section = (typeof SECTIONS)[number];
/** All valid top-level keys. */
export const COLLECTOR_SECTIONS: readonly string[] = [...SECTIONS, "service"];
const isSection = (key: string): boolean => key === "service" || SECTIONS.some((section) => section === key);

/** Whether the whole value is a `${…}` reference, which the collector can expand to data of any type. */
const isReference = (value: Plain | undefined): boolean =>
  typeof value === "string" && /^\$\{.*\}$/s.test(value.trim());

const mapAt = (map: PlainMap, key: string): PlainMap => {
  const value = valueAt(map, key);
  return isPlainMap(value) ? value : {};
};

const valueAt = (map: PlainMap, key: string): Plain | undefined => (Object.hasOwn(map, key) ? map[key] : undefined);

const mustBeMap = (map: PlainMap, key: string, path: string[]): ConfigProblem[] => {
  const value = valueAt(map, key) ?? null;
  const isMap = isPlainMap(value) && !isLargeInteger(value);
  return value === null || isMap || isReference(value) ? [] : [{ path, message: "must be a map" }];
};

/** Reports misspelled top-level sections, which the collector rejects. */
function validateTopLevel(config: PlainMap): ConfigProblem[] {
  return Object.keys(config).flatMap((key) => {
    if (isSection(key)) return [];
    const near = closest(key, COLLECTOR_SECTIONS);
    if (near === undefined) return [];
    const message = `${key} is not a section of a collector configuration`;
    return [{ path: [key], message, hint: `did you mean ${near}?` }];
  });
}

/** Reports keys that are not in `known`, because the collector rejects them. */
function validateKeys(map: PlainMap, known: readonly string[], path: string[]): ConfigProblem[] {
  return Object.keys(map).flatMap((key) => {
    if (known.includes(key)) return [];
    const near = closest(key, known);
    const hint = near === undefined ? `valid keys are ${known.join(", ")}` : `did you mean ${near}?`;
    return [{ path: [...path, key], message: "the collector does not support this key", hint }];
  });
}

function validateDefinitions(config: PlainMap, section: Section): ConfigProblem[] {
  const components = mapAt(config, section);
  return Object.keys(components).flatMap((key) => {
    const path = [section, key];
    const refused = validateComponentName(String(decodeKey(key)));
    const isTwice = section === "connectors" && ["receivers", "exporters"].some((k) => key in mapAt(config, k));
    return [
      ...(refused === undefined ? [] : [{ path, ...refused }]),
      ...(isTwice ? [{ path, message: `${key} is a connector and also a receiver or exporter` }] : []),
      ...mustBeMap(components, key, path),
    ];
  });
}

function validateService(config: PlainMap): ConfigProblem[] {
  if (isReference(config["service"])) return [];
  const service = mapAt(config, "service");
  const path = ["service", "pipelines"];
  const problems = [
    ...validateKeys(service, ["extensions", "pipelines", "telemetry"], ["service"]),
    ...validateList(config, service, "extensions", ["service", "extensions"], ["extensions"]),
  ];
  if (isReference(valueAt(service, "pipelines"))) return problems;
  const shape = mustBeMap(service, "pipelines", path);
  if (shape.length > 0) return [...problems, ...shape];
  const pipelines = mapAt(service, "pipelines");
  if (Object.keys(pipelines).length === 0) {
    return [...problems, { path, message: "a collector needs at least one pipeline" }];
  }
  return [
    ...problems,
    ...Object.entries(pipelines).flatMap(([name, pipeline]) => validatePipeline(config, name, pipeline)),
    ...validateConnectors(config, pipelines),
  ];
}

function validatePipeline(config: PlainMap, name: string, pipeline: Plain): ConfigProblem[] {
  const path = ["service", "pipelines", name];
  const refused = validatePipelineName(String(decodeKey(name)));
  const problems: ConfigProblem[] = refused === undefined ? [] : [{ path, ...refused }];
  if (isReference(pipeline)) return problems;
  if (!isPlainMap(pipeline)) return [...problems, { path, message: "must be a map" }];
  problems.push(
    ...validateKeys(
      pipeline,
      PIPELINE_LISTS.map(([list]) => list),
      path,
    ),
  );
  for (const [list, sections] of PIPELINE_LISTS) {
    const at = [...path, list];
    problems.push(...validateList(config, pipeline, list, at, sections));
    const value = valueAt(pipeline, list) ?? [];
    if (list !== "processors" && Array.isArray(value) && value.length === 0) {
      problems.push({ path: at, message: `the pipeline ${name} has no ${list}` });
    }
  }
  const { ids } = namesOf(pipeline, "processors");
  for (const id of new Set(ids.filter((id, index) => ids.indexOf(id) !== index))) {
    problems.push({ path: [...path, "processors"], message: `the processor ${id} appears twice in one pipeline` });
  }
  return problems;
}

const PIPELINE_LISTS: [string, Section[]][] = [
  ["receivers", ["receivers", "connectors"]],
  ["processors", ["processors"]],
  ["exporters", ["exporters", "connectors"]],
];

/**
 * The literal IDs in a component list. `isOpen` is true if the list also has references, which the collector expands at
 * startup.
 */
function namesOf(map: PlainMap, key: string): { ids: string[]; isOpen: boolean } {
  const value = valueAt(map, key) ?? [];
  if (!Array.isArray(value)) return { ids: [], isOpen: isReference(value) };
  const texts = value.filter((id) => typeof id === "string");
  const ids = texts.filter((id) => !id.includes("${"));
  return { ids, isOpen: ids.length < texts.length };
}

function validateList(
  config: PlainMap,
  map: PlainMap,
  key: string,
  path: string[],
  sections: Section[],
): ConfigProblem[] {
  const value = valueAt(map, key) ?? [];
  if (isReference(value)) return [];
  if (!Array.isArray(value)) return [{ path, message: "must be a list of component names" }];
  const { ids } = namesOf(map, key);
  const isClean = value.every((id) => typeof id === "string");
  const problems: ConfigProblem[] = isClean ? [] : [{ path, message: "must contain only component names" }];
  return [...problems, ...ids.flatMap((id) => checkDefined(config, path, id, sections))];
}

function checkDefined(config: PlainMap, path: string[], id: string, sections: Section[]): ConfigProblem[] {
  if (sections.some((section) => isReference(valueAt(config, section)))) return [];
  if (sections.some((section) => Object.hasOwn(mapAt(config, section), id))) return [];
  const near = closest(
    id,
    sections.flatMap((section) => Object.keys(mapAt(config, section))),
  );
  const hint = near === undefined ? NULL_HINT : `did you mean ${near}?`;
  return [{ path, message: `${id} is not defined under ${sections.join(" or ")}`, hint }];
}

/** A connector that is used must be the exporter of one pipeline and the receiver of another. */
function validateConnectors(config: PlainMap, pipelines: PlainMap): ConfigProblem[] {
  const used = (list: string): { ids: Set<string>; isOpen: boolean } => {
    const found = Object.values(pipelines).map((pipeline) =>
      isPlainMap(pipeline) ? namesOf(pipeline, list) : { ids: [], isOpen: isReference(pipeline) },
    );
    return { ids: new Set(found.flatMap(({ ids }) => ids)), isOpen: found.some(({ isOpen }) => isOpen) };
  };
  const receivers = used("receivers");
  const exporters = used("exporters");
  return Object.keys(mapAt(config, "connectors")).flatMap((id): ConfigProblem[] => {
    const path = ["connectors", id];
    const [isReceiver, isExporter] = [receivers.ids.has(id), exporters.ids.has(id)];
    if (isReceiver && !isExporter && !exporters.isOpen)
      return [{ path, message: `the connector ${id} is a receiver but no pipeline's exporter` }];
    if (isExporter && !isReceiver && !receivers.isOpen)
      return [{ path, message: `the connector ${id} is an exporter but no pipeline's receiver` }];
    return [];
  });
}
