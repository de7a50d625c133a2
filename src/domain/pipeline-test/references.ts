/**
 * Resolves `${…}` from the test alone. The collector then gets every dollar sign escaped, so none of its providers
 * reads a file, a URL or a variable that the configuration names.
 */
import { isLargeInteger, isPlainMap, type Plain } from "../gitops/parse/plain-json.ts";
import { readBack } from "../gitops/parse/yaml-source.ts";
import { valueAt } from "../value-at.ts";
import { CannotTest } from "./problem.ts";
import type { TestSpec } from "./test-schema.ts";

type Values = Pick<TestSpec, "env" | "providers">;

const REFERENCE = /\$\$|\$\{((?:[^{}]|\{[^{}]*\})*)\}/g;
const WHOLE = /^\$\{((?:[^{}]|\{[^{}]*\})*)\}$/;
const VARIABLE = /^(?:env:)?([A-Za-z_]\w*)(?::-(.*))?$/s;
const MAX_LOOKUPS = 1000;
/** Only the collector knows whether a setting takes `5` as a number or as text, so such values stay variables. */
const SCALAR = /^[\w.+~-]*$/;
/** The key that marks a value whose type the collector must decide. No YAML key is encoded like this. */
const UNTYPED = '="untyped"';

/** The result has each dollar sign escaped. `owner` names the component in errors. Throws CannotTest. */
export function resolveReferences(config: Plain, values: Values, owner: string): Plain {
  let lookups = 0;
  const lookUp = (reference: string): string => {
    if (++lookups > MAX_LOOKUPS) throw new CannotTest(`${owner} uses \${${reference}}, which refers to itself`);
    return valueOf(expand(reference), values, owner);
  };
  const expand = (text: string): string =>
    text.replace(REFERENCE, (_, reference?: string) => (reference === undefined ? "$" : expand(lookUp(reference))));
  const visit = (value: Plain): Plain => {
    if (typeof value !== "string") return mapMembers(value, visit);
    const reference = WHOLE.exec(value)?.[1];
    if (reference === undefined) return literal(expand(value));
    const text = lookUp(reference);
    const parsed = readBack(text, "1.2");
    if (typeof parsed !== "string" && SCALAR.test(text.trim())) return { [UNTYPED]: text };
    return visit(typeof parsed === "object" && parsed !== null ? parsed : text);
  };
  return visit(config);
}

/** For a component that does not run, and so needs no variables: a reference without a value stays as it is. */
export function resolveKnown(config: Plain, values: Values): Plain {
  if (typeof config !== "string") return mapMembers(config, (member) => resolveKnown(member, values));
  try {
    return resolveReferences(config, values, "");
  } catch (error) {
    if (error instanceof CannotTest) return config;
    throw error;
  }
}

function valueOf(reference: string, { env, providers }: Values, owner: string): string {
  if (reference.startsWith("yaml:")) return reference.slice("yaml:".length);
  const [, name, fallback] = VARIABLE.exec(reference) ?? [];
  const value = name === undefined ? valueAt(providers, [reference]) : (valueAt(env, [name]) ?? fallback);
  if (typeof value === "string") return value;
  const uses = `${owner} uses \${${reference}}`;
  if (name !== undefined) throw new CannotTest(`${uses}. Set it in the test: env: {${name}: VALUE}`, ["env"]);
  if (!/^(?!env:)[A-Za-z][\w+.-]+:/.test(reference))
    throw new CannotTest(`${uses}, which is not a valid reference. Write $$ for a dollar sign.`);
  const advice = `Set it in the test: providers: {${JSON.stringify(reference)}: VALUE}`;
  throw new CannotTest(`${uses}, which a test does not read. ${advice}`, ["providers"]);
}

/** Escapes data, so that the collector takes it as it is. */
export const literal = (value: Plain): Plain =>
  typeof value === "string" ? value.replaceAll("$", () => "$$") : mapMembers(value, literal);

export const unescaped = (text: string): string => text.replaceAll("$$", "$");

/** The text of a resolved string or number. */
export function scalarOf(value: unknown): string | undefined {
  const scalar = valueAt(value, [UNTYPED]) ?? value;
  return typeof scalar === "string" || typeof scalar === "number" ? String(scalar) : undefined;
}

/** Whether a resolved setting has this boolean value. */
export const isSetTo = (value: unknown, wanted: boolean): boolean =>
  value === wanted || valueAt(value, [UNTYPED]) === String(wanted);

/** Passes untyped values through generated environment variables, so that the collector decides their type. */
export function withVariables(resolved: Plain): { config: Plain; env: Record<string, string> } {
  const env = new Map<string, string>();
  const visit = (value: Plain): Plain => {
    const text = valueAt(value, [UNTYPED]);
    if (typeof text !== "string") return mapMembers(value, visit);
    const name = `MYRCTL_VALUE_${env.size}`;
    env.set(name, text);
    return `\${env:${name}}`;
  };
  return { config: visit(resolved), env: Object.fromEntries(env) };
}

function mapMembers(value: Plain, change: (member: Plain) => Plain): Plain {
  if (Array.isArray(value)) return value.map(change);
  if (!isPlainMap(value) || isLargeInteger(value)) return value;
  return Object.fromEntries(Object.entries(value).map(([key, member]) => [key, change(member)]));
}
