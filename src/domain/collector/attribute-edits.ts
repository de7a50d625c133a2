/** Reads what a component's settings do to the attributes of metrics. */
import { RE2JS } from "re2js";
import { isMap } from "../agents/config-compare.ts";
import type { EditDialect } from "./catalog/columns.ts";
import { listAt, settingAt, textsAt } from "./config.ts";

export type Scope = "resource" | "point";
/** With `isKept`, it means all keys except these. With `isPattern`, they are regular expressions. */
export type Keys = { names: string[]; isPattern?: boolean; isKept?: boolean };

/**
 * `erases`: removes the attribute, or gives different values the same one. `masks`: the same, but is meant for secrets.
 * `fixes`: sets one value for all. `adds`: sets it where it is absent, or `from` other attributes.
 * `when` is the condition, and `value` what is fixed. They can contain secrets, so they are only compared.
 */
export type Edit = Keys & {
  does: "erases" | "masks" | "fixes" | "adds" | "aggregates";
  scope: Scope;
  from?: string[];
  when?: string;
  value?: string | undefined;
};

/** The collector refuses an invalid pattern. */
function finds(pattern: string, text: string): boolean {
  try {
    return RE2JS.compile(pattern).matcher(text).find();
  } catch {
    return false;
  }
}

export const hasKey = ({ names, isPattern, isKept = false }: Keys, key: string): boolean =>
  names.some((it) => (isPattern ? finds(it, key) : it === key)) !== isKept;

/** A pattern that only lists names is read as that list, so that taking one out of it is no new edit. */
function keysLike(pattern: string): Keys {
  const list = /^\^\(*((?:[\w|-]|\\\.)+)\)*\$+$/.exec(pattern)?.[1];
  return list === undefined ? { names: [pattern], isPattern: true } : { names: list.replaceAll("\\", "").split("|") };
}

const conditionOf = (...parts: unknown[]): string => parts.map((it) => (it ? JSON.stringify(it) : "")).join("");

function ofActions(settings: unknown, list: string, scope: Scope): Edit[] {
  const when = conditionOf(settingAt(settings, "include"), settingAt(settings, "exclude"));
  return listAt(settings, list).flatMap((it): Edit[] => {
    const [action, names] = [textsAt(it, "action")[0]?.toLowerCase(), textsAt(it, "key")];
    const own = { scope, when, names };
    if (action === "delete")
      return [own, ...textsAt(it, "pattern").map(keysLike)].map((keys) => ({ ...own, ...keys, does: "erases" }));
    if (action === "extract") return [{ ...own, does: "adds", names: [], from: names }];
    if (action === "hash" || action === "convert") return [];
    const from = [...textsAt(it, "from_attribute"), ...textsAt(it, "from_context")];
    if (action === "insert" || from.length > 0) return [{ ...own, does: "adds", from }];
    return [
      { ...own, does: action === "update" && scope === "point" ? "erases" : "fixes", value: textsAt(it, "value")[0] },
    ];
  });
}

const quotedIn = (text: string): string[] =>
  Array.from(text.matchAll(/"((?:[^"\\]|\\.)*)"/g), ([, it = ""]) => it.replaceAll("\\\\", "\\"));
const CALL = /^(\w+)\(\s*(?:(\w+)\.)?attributes(?:\["([^"]*)"\])?\s*,(.*)\)$/s;

function ofStatement(statement: string, group: unknown): Edit | [] {
  const [call = "", condition] = statement.trim().replaceAll(/\s+/g, " ").split(" where ");
  const when = conditionOf(condition, settingAt(group, "conditions"));
  if (call.startsWith("aggregate_on_attribute")) return { does: "aggregates", scope: "point", names: [], when };
  const [, name = "", context = settingAt(group, "context"), key, rest = ""] = CALL.exec(call) ?? [];
  if (context !== "resource" && context !== "datapoint") return [];
  const [scope, texts] = [context === "resource" ? "resource" : "point", quotedIn(rest)] as const;
  const erases = { does: "erases", scope, when } as const;
  if (key === undefined) {
    const isKept = name.startsWith("keep_");
    if (name.endsWith("_matching_keys")) return { ...erases, ...keysLike(texts[0] ?? ""), isKept };
    if (name === "replace_all_patterns" && texts[0] === "value") return maskedValues(texts.slice(1, 2), scope);
    // An empty attribute tells nothing apart.
    return name === "keep_keys" || (name === "delete_key" && !condition?.endsWith(`["${texts[0]}"] == ""`))
      ? { ...erases, names: texts, isKept }
      : [];
  }
  if (name.startsWith("replace_")) return { ...erases, names: [key] };
  if (name !== "set") return [];
  const from = Array.from(rest.matchAll(/(?:attributes|cache)\["([^"]*)"\]/g), ([, it = ""]) => it);
  const isConstant = /^ ?(?:"[^"]*"|[\d.]+) ?$/.test(rest) && !condition?.includes(`["${key}"] == `);
  const does = !isConstant ? "adds" : condition?.includes(`["${key}"]`) ? "erases" : "fixes";
  return { does, scope, when, names: [key], from, value: texts[0] };
}

/** A scraped instance is named by its address, and an SDK's by a UUID. */
const USUAL_INSTANCES = ["10.20.30.40:9100", "627cc493-f310-47de-96bd-71410b7dec09"];
const maskedValues = (patterns: readonly string[], scope: Scope): Edit | [] =>
  scope === "resource" && patterns.some((it) => USUAL_INSTANCES.some((value) => finds(it, value)))
    ? { does: "masks", scope, names: ["service.instance.id"] }
    : [];

function ofAllowList(settings: unknown, scope: Scope): Edit[] {
  const at = (key: string): string[] => textsAt(settings, key);
  const removal: Edit = { does: "erases", scope, names: [...at("allowed_keys"), ...at("ignored_keys")], isKept: true };
  const masks: Edit[] = [
    { does: "masks", scope, names: at("blocked_key_patterns"), isPattern: true },
    ...[at("ignored_keys").includes("service.instance.id") ? [] : maskedValues(at("blocked_values"), scope)].flat(),
  ];
  return [
    ...(settingAt(settings, "allow_all_keys") === true ? [] : [removal]),
    ...(at("hash_function").length > 0 ? [] : masks),
  ];
}

function ofRelabeling(rule: unknown): Edit | [] {
  const text = (key: string): string | undefined => textsAt(rule, key)[0];
  const [action, from, names] = [
    text("action")?.toLowerCase() ?? "replace",
    textsAt(rule, "source_labels"),
    textsAt(rule, "target_label"),
  ];
  if (action === "labeldrop" || action === "labelkeep")
    return {
      does: "erases",
      scope: "point",
      ...keysLike(`^(${text("regex") ?? ".*"})$`),
      isKept: action === "labelkeep",
    };
  if (action !== "replace") return [];
  const own = { scope: "point", names, when: conditionOf(from.join(), text("regex")) } as const;
  if (text("replacement") === "" || (text("regex") !== undefined && from.join() === names.join()))
    return { ...own, does: "erases" };
  return from.length > 0 ? { ...own, does: "adds", from } : { ...own, does: "fixes" };
}

/** A target's other labels tell nothing apart that `instance` does not, and that is set again if it is missing. */
export const editsOfJob = (job: unknown): Edit[] => [
  ...listAt(job, "relabel_configs")
    .flatMap(ofRelabeling)
    .filter(({ does }) => does === "fixes"),
  ...listAt(job, "metric_relabel_configs").flatMap(ofRelabeling),
];

/** Stands for the resource attributes that an exporter turns into labels. */
export const RESOURCE_LABELS = "resource_to_telemetry_conversion";

/** Stands for an attribute of any name whose value differs from host to host. */
export const HOST_VARIABLE = "an attribute with the host's variable";
export const hostVariableIn = (settings: unknown): Edit[] =>
  /\$\{env:\w{0,64}(?:host|node|pod|instance|replica)/i.test(JSON.stringify(settings ?? ""))
    ? [{ does: "adds", scope: "point", names: [HOST_VARIABLE] }]
    : [];

function ofLabels(settings: unknown): Edit[] {
  const labels = settingAt(settings, "external_labels");
  const converted = settingAt(settings, `${RESOURCE_LABELS}.enabled`) === true ? [RESOURCE_LABELS] : [];
  return [{ does: "adds", scope: "point", names: [...Object.keys(isMap(labels) ? labels : {}), ...converted] }];
}

export const EDIT_READERS: Record<EditDialect, (settings: unknown) => Edit[]> = {
  pointActions: (it) => ofActions(it, "actions", "point"),
  resourceActions: (it) => ofActions(it, "attributes", "resource"),
  statements: (it) =>
    listAt(it, "metric_statements").flatMap((group) =>
      (typeof group === "string" ? [group] : textsAt(group, "statements")).flatMap((one) => ofStatement(one, group)),
    ),
  allowList: (it) => [...ofAllowList(it, "resource"), ...ofAllowList(it, "point")],
  operations: (it) =>
    listAt(it, "transforms").flatMap((one): Edit | [] =>
      listAt(one, "operations").some((step) => settingAt(step, "action") === "aggregate_labels")
        ? {
            does: "aggregates",
            scope: "point",
            names: [],
            when: /^\^?\(?\.[*+]\)?\$*$/.test(textsAt(one, "include").join()) ? "" : "some",
          }
        : [],
    ),
  labels: ofLabels,
  detectsHost: () => [{ does: "adds", scope: "resource", names: ["host.name"] }],
  detectsPod: () => [{ does: "adds", scope: "resource", names: ["k8s.pod.name"] }],
};
