/** Finds templates that yield a string where their author probably meant a number or a boolean. */
import type { Parameter } from "../gitops/kinds/blueprint.ts";
import { goNumber } from "../gitops/parse/go-numbers.ts";
import type { Plain } from "../gitops/parse/plain-json.ts";
import type { Leaf } from "./config-tree.ts";
import type { RenderWarning } from "./render-problem.ts";

const BOOLEAN = /^(?:true|false)$/i;
/** Longer digit strings are IDs. */
const MAX_NUMBER_LENGTH = 32;
/** A template that ends in `| append: ""` yields a string on purpose. */
const AS_STRING = /\|\s*append:\s*(?:""|'')\s*-?\}\}\s*$/;
const ONE_PARAMETER = /^\{\{-?\s*\.?parameters\.(\w+)\s*-?\}\}$/;

/** The message leaves the value out, because it differs by host and may be a secret. */
export function findMistyped(leaf: Leaf, value: Plain, declarations: ReadonlyMap<string, Parameter>): RenderWarning[] {
  if (typeof value !== "string") return [];
  const text = value.trim();
  const isBoolean = BOOLEAN.test(text);
  if (!isBoolean && (text.length > MAX_NUMBER_LENGTH || goNumber(text) === undefined)) return [];
  if (AS_STRING.test(leaf.text) || declarations.has(ONE_PARAMETER.exec(leaf.text)?.[1] ?? "")) return [];
  const [type, example] = isBoolean ? ["boolean", '{{ agent.os == "linux" }}'] : ["number", "{{ NAME | plus: 0 }}"];
  return [
    {
      code: "template_yields_string",
      message: `the template yields a string that looks like a ${type}, which the collector refuses for a ${type} setting`,
      hint:
        `for a ${type}, make the whole value one expression such as ${example}, or set it in a fragment with when; ` +
        'for a string, end the template with | append: "" }}',
      origin: leaf.origin,
    },
  ];
}
