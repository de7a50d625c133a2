/** Decides from a value's position in a configuration or Git object whether it is a secret. */
import {
  certaintyOfHeader,
  certaintyOfName,
  describesSecret,
  isConnectionKey,
  isHeadersKey,
  isSecretField,
  normalized,
  type Certainty,
} from "./names.ts";

/** How templates carry secrets between parameters and settings. Both maps are keyed by `Place.path`. */
export type Flows = {
  /** The place in a configuration that a parameter fills. */
  parameters: ReadonlyMap<string, Place>;
  /** Ordinary settings that receive a secret parameter, with the texts that precede it. */
  settings: ReadonlyMap<string, ReadonlySet<string>>;
};

export type Place = {
  /** The keys from the root of the configuration or from `parameters`, each after a space. List indexes are left out. */
  path: string;
  /** The nearest key. For the value of `{name: authorization, value: …}` it is `authorization`. */
  name: string;
  /** The nearest key, normalized. Empty for a component whose ID would mislead. */
  key: string;
  /** Set if the whole value is a secret. */
  certainty: Certainty | undefined;
  /** True for the value of `{key: password, value: …}`, which is a secret or a placeholder for one. */
  isAttribute: boolean;
  isItem: boolean;
  /** Whether `{{ … }}` is a template here. */
  hasTemplates: boolean;
  flows: Flows | undefined;
};

export const rootPlace = (flows?: Flows): Place => ({
  path: "",
  name: "",
  key: "",
  certainty: undefined,
  isAttribute: false,
  isItem: false,
  hasTemplates: false,
  flows,
});

export const specPlace = (flows?: Flows): Place => memberPlace(rootPlace(flows), "spec");

/** In a list of arguments, the item after `--password` is a secret, unless it is the next flag. */
export function itemPlace(list: Place, previous?: unknown, item?: unknown): Place {
  const flag = typeof previous === "string" ? /^--?(?!no-)(\w[\w.-]{0,80})$/.exec(previous)?.[1] : undefined;
  if (flag === undefined || certaintyOfName(flag) !== "certain" || (typeof item === "string" && item.startsWith("-")))
    return { ...list, isItem: true };
  return { ...list, isItem: true, name: flag, certainty: "certain" };
}

/** `label` is the member of the same map that names its value. The collector reads `a::b` as two nested keys. */
export const memberPlace = (map: Place, key: string, label?: string): Place =>
  key.split("::").reduce((parent, name) => step(parent, name, label), map);

const MAX_PATH_CHARS = 400;
const COMPONENT = /^ (?:receivers|processors|exporters|connectors|extensions|service pipelines) \S+$/;
const VALUE_KEY = /^(?:value|default_value|new_value|replacement)$/;
const PARAMETER = /^ parameters \w+$/;

function step(parent: Place, name: string, label: string | undefined): Place {
  const isDeclaration = PARAMETER.test(parent.path);
  if (isDeclaration && (name === "default" || name === "enum")) return parent;
  const key = normalized(name);
  const valueOf = VALUE_KEY.test(key) ? label : undefined;
  const path = pathOf(parent.path, valueOf === undefined ? name : `${name}=${valueOf}`);
  const place: Place = {
    path,
    name: valueOf ?? name,
    key: COMPONENT.test(path) && isHeadersKey(key) ? "" : key,
    certainty: isDeclaration && /^(?:description|pattern)$/.test(name) ? undefined : certaintyOf(parent, key, label),
    isAttribute: valueOf !== undefined && certaintyOfName(valueOf) === "certain",
    isItem: false,
    hasTemplates: parent.hasTemplates || path === " spec",
    flows: parent.flows,
  };
  const filled = parent.flows?.parameters.get(path);
  if (filled === undefined || place.certainty === "certain") return place;
  return { ...place, key: filled.key, isAttribute: filled.isAttribute, certainty: filled.certainty ?? place.certainty };
}

function pathOf(parent: string, name: string): string {
  const path = `${parent} ${name}`.slice(0, MAX_PATH_CHARS);
  if (/^ spec (?:fragments )?config$/.test(path)) return "";
  return /^ spec (?:entries )?parameters$/.test(path) ? " parameters" : path;
}

function certaintyOf(parent: Place, key: string, label: string | undefined): Certainty | undefined {
  if (isSecretField(parent.key, key)) return "certain";
  const inHeaders = isHeadersKey(parent.key);
  if (inHeaders && !(parent.isItem && label !== undefined)) return certaintyOfHeader(key);
  if (label !== undefined && VALUE_KEY.test(key)) {
    if (inHeaders) return certaintyOfHeader(label);
    const named = certaintyOfName(label);
    // An attribute action with such a name usually overwrites a secret with a placeholder.
    if (named !== undefined) return parent.key === "env" ? named : "possible";
  }
  // The ID `bearertokenauth` says nothing about the component's settings.
  const inherits = parent.certainty !== undefined && !COMPONENT.test(parent.path) && !describesSecret(key);
  if (inherits && (key === "value" || key === "values")) return parent.certainty;
  return certaintyOfName(key) ?? (inherits ? "possible" : undefined);
}

/** Ranks places by how secret their value is. A value that is used in several places gets the highest rank. */
export function rankOf({ certainty, key }: Place): number {
  if (certainty !== undefined) return certainty === "certain" ? 3 : 2;
  const hasSecretFields = ["key", "inline", "value"].some((name) => isSecretField(key, name));
  return hasSecretFields || isHeadersKey(key) || isConnectionKey(key) ? 1 : 0;
}

/**
 * Keys that name a sibling value. Log operators use `field`, metrics_transform uses `new_label`, and Prometheus
 * relabeling uses `target_label`.
 */
export const LABEL_KEYS: readonly string[] = ["name", "key", "field", "new_label", "target_label"];

/** The name in a field such as `resource["api.token"]`. */
export const labelIn = (text: string): string => /\[["']([^"'[\]]{1,200})["']\]$/.exec(text)?.[1] ?? text;

export function labelOf(map: object): string | undefined {
  const label = LABEL_KEYS.map((key): unknown => Reflect.get(map, key)).find((it) => typeof it === "string");
  return label === undefined ? undefined : labelIn(label);
}
