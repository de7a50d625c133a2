/** Reads what a component's settings do to the attributes of metrics. */
import { RE2JS } from "re2js";
import { isMap } from "../agents/config-compare.ts";
import { canonicalJson } from "../gitops/parse/plain-json.ts";
import type { EditDialect } from "./catalog/columns.ts";
import { listAt, settingAt, textsAt } from "./config.ts";

export type Scope = "resource" | "point";
/** With `isKept`, it means all keys except these. With `isPattern`, they are regular expressions. */
export type Keys = { names: string[]; isPattern?: boolean; isKept?: boolean };

/**
 * `erases`: removes the attribute, or gives different values the same one. `masks`: the same, but is meant for secrets.
 * `fixes`: sets one value for all. `adds`: sets it where it is absent, or `from` other attributes.
 * `renames`: gives the metrics in `names`, or several if `isPattern`, the name `value`. `hides`: its effect is unknown.
 * `when` is the condition, and `value` what is fixed. They can contain secrets, so they are only compared.
 */
export type Edit = Keys & {
  does: "erases" | "masks" | "fixes" | "adds" | "aggregates" | "renames" | "hides";
  scope: Scope;
  from?: string[];
  when?: string;
  value?: string | undefined;
  /** It changes only an attribute that exists. */
  isUpdate?: boolean;
  /** Its value comes from the request, so no other attribute has it. */
  isOfRequest?: boolean;
  /** It labels a scrape target. A scraped label of that name is kept. */
  isOfTarget?: boolean;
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
    const value = listAt(it, "value").map(String)[0];
    if (action === "insert" || from.length > 0)
      return [{ ...own, does: "adds", from, value, isOfRequest: textsAt(it, "from_context").length > 0 }];
    return [
      {
        ...own,
        does: action === "update" && scope === "point" ? "erases" : "fixes",
        value,
        isUpdate: action === "update",
      },
    ];
  });
}

const quotedIn = (text: string): string[] =>
  Array.from(text.matchAll(/"((?:[^"\\]|\\.)*)"/g), ([, it = ""]) => it.replaceAll("\\\\", "\\"));
const CALL = /^(\w+)\(\s*(?:(\w+)\.)?attributes(?:\["([^"]*)"\])?\s*,(.*)\)$/s;

/** Whether a pattern can match different words or numbers, which a constant then replaces. */
const isOpenEnded = (pattern: string): boolean => /\w\|\w|(?:\.|\\[dw]|\w\])[*+]/.test(pattern);

/** Whether a pattern matches letters outside its groups, which a replacement then loses. */
const losesWords = (pattern: string): boolean => /[a-z]/i.test(pattern.replaceAll(/\\.|\[[^\]]*\]|\([^()]*\)/g, ""));

/** A name that has all words of the old one keeps metrics apart. */
function renaming(keys: Keys, value: string | undefined): Edit | [] {
  if (value === undefined || (value.includes("$") && !(keys.isPattern && keys.names.some(losesWords)))) return [];
  const isPattern = !value.includes("$") && keys.isPattern === true && keys.names.some(isOpenEnded);
  return { does: "renames", scope: "point", names: keys.names, isPattern, value };
}

const NAME_CALL = /^(set|replace_pattern|replace_match)\( ?(metric\.)?name ?,( ?".*" ?)\)$/;

function ofNameCall([, name, , rest = ""]: RegExpExecArray, conditions: string): Edit | [] {
  const [first = "", second] = quotedIn(rest);
  if (name === "replace_match") return renaming({ names: [first.replaceAll("*", ".*")], isPattern: true }, second);
  if (name !== "set")
    return isOpenEnded(first) || losesWords(first) || /^\^.*\$$/.test(first) ? renaming(keysLike(first), second) : [];
  const names = Array.from(conditions.matchAll(/(?<![\w.])(?:metric\.)?name ?== ?"([^"]*)"/g), ([, it = ""]) => it);
  if (names.length > 0) return renaming({ names }, first);
  const [pattern = ""] = quotedIn(/IsMatch\((?:metric\.)?name.*/.exec(conditions)?.[0] ?? "");
  return renaming(keysLike(pattern.endsWith("$") ? pattern : `${pattern}.*`), first);
}

function ofStatement(statement: string, group: unknown): Edit | [] {
  const [call = "", condition] = statement.trim().replaceAll(/\s+/g, " ").split(" where ");
  const when = conditionOf(condition, settingAt(group, "conditions"));
  if (call.startsWith("aggregate_on_attribute")) return { does: "aggregates", scope: "point", names: [], when };
  const unpacked = /^merge_maps\([^,]*,.*attributes\["([^"]*)"\]/.exec(call)?.[1];
  if (unpacked !== undefined) return { does: "adds", scope: "resource", names: [], from: [unpacked] };
  const named = NAME_CALL.exec(call);
  if (named !== null && (named[2] !== undefined || settingAt(group, "context") === "metric"))
    return ofNameCall(named, [condition, ...textsAt(group, "conditions")].join(" "));
  const [, name = "", context = settingAt(group, "context"), key, rest = ""] = CALL.exec(call) ?? [];
  if (context !== "resource" && context !== "datapoint") return [];
  const [scope, texts] = [context === "resource" ? "resource" : "point", quotedIn(rest)] as const;
  const erases = { does: "erases", scope, when } as const;
  if (key === undefined) {
    const isKept = name.startsWith("keep_");
    if (name.endsWith("_matching_keys")) return { ...erases, ...keysLike(texts[0] ?? ""), isKept };
    if (name === "limit" && scope === "point") return { ...erases, names: texts, isKept: true };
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
  return { does, scope, when, names: [key], from, value: from.length === 0 ? (texts[0] ?? rest.trim()) : undefined };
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
  const value = text("replacement");
  if (names.join() === "__name__")
    return renaming(keysLike(`^(${(from.join() === "__name__" && text("regex")) || ".*"})$`), value);
  const own = { scope: "point", names, when: conditionOf(from.join(), text("regex")) } as const;
  if (text("replacement") === "" || (text("regex") !== undefined && from.join() === names.join()))
    return { ...own, does: "erases" };
  const isConstant = value?.includes("$") === false && from.every((it) => it === "__name__" || names.includes(it));
  return from.length > 0 && !isConstant ? { ...own, does: "adds", from } : { ...own, does: "fixes", value };
}

/** A target's other labels tell nothing apart that `instance` does not, and that is set again if it is missing. */
export const editsOfJob = (job: unknown): Edit[] => [
  ...listAt(job, "relabel_configs")
    .flatMap(ofRelabeling)
    .flatMap((it) => (it.does === "fixes" ? { ...it, isOfTarget: true } : [])),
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
  return [...Object.keys(isMap(labels) ? labels : {}), ...converted].map((key) => ({
    does: "adds",
    scope: "point",
    names: [key],
    value: textsAt(labels, key)[0],
  }));
}

function ofTransform(one: unknown): Edit[] {
  const [include, steps] = [textsAt(one, "include").join(), listAt(one, "operations")];
  const doing = (action: string): unknown[] => steps.filter((it) => settingAt(it, "action") === action);
  const own = { scope: "point", when: /^\^?\(?\.[*+]\)?\$*$/.test(include) ? "" : "some" } as const;
  const keys = settingAt(one, "match_type") === "regexp" ? keysLike(include) : { names: [include] };
  // A new label can stand for the old name of one metric.
  const isLabeled = doing("add_label").length > 0 && keys.names.length === 1 && !isOpenEnded(include);
  const isCombined = settingAt(one, "action") === "combine";
  return [
    ...[isLabeled || isCombined ? [] : renaming(keys, textsAt(one, "new_name")[0])].flat(),
    ...doing("update_label").flatMap((it): Edit | [] => {
      const values = listAt(it, "value_actions").flatMap((pair) => textsAt(pair, "new_value"));
      return new Set(values).size < values.length ? { ...own, does: "erases", names: textsAt(it, "label") } : [];
    }),
    ...doing("aggregate_labels").map((): Edit => ({ ...own, does: "aggregates", names: [] })),
  ];
}

export const EDIT_READERS: Record<EditDialect, (settings: unknown) => Edit[]> = {
  pointActions: (it) => ofActions(it, "actions", "point"),
  resourceActions: (it) => ofActions(it, "attributes", "resource"),
  statements: (it) =>
    listAt(it, "metric_statements").flatMap((group) =>
      (typeof group === "string" ? [group] : textsAt(group, "statements")).flatMap((one) => ofStatement(one, group)),
    ),
  allowList: (it) => [...ofAllowList(it, "resource"), ...ofAllowList(it, "point")],
  operations: (it) => listAt(it, "transforms").flatMap(ofTransform),
  unread: (it) => [{ does: "hides", scope: "point", names: [], value: canonicalJson(it ?? {}) }],
  labels: ofLabels,
  detectsHost: () => [{ does: "adds", scope: "resource", names: ["host.name"] }],
  detectsPod: () => [{ does: "adds", scope: "resource", names: ["k8s.pod.name"] }],
};
