/**
 * Wraps a collector configuration as a Blueprint, as an operator would: the text is kept, and literal braces are
 * escaped from Liquid.
 */
import { isScalar, parseDocument, visit, type Scalar } from "yaml";

/** Returns a Blueprint that renders to `configuration`, which must be one YAML document with a map. */
export function asBlueprint(name: string, configuration: string): string {
  const indented = withRawBraces(configuration).replace(/^(?=.)/gm, "    ");
  return `apiVersion: myriarch.dev/v1alpha1\nkind: Blueprint\nmetadata: {name: ${name}}\nspec:\n  config:\n${indented}`;
}

/**
 * Escapes each value that looks like a Liquid template, and leaves all other text unchanged. Keys are never rendered as
 * templates.
 */
function withRawBraces(text: string): string {
  const wanted: { start: number; end: number; text: string }[] = [];
  visit(parseDocument(text, { merge: true, keepSourceTokens: true }), {
    Scalar: (key, node) => {
      if (key === "key" || !isTemplate(node)) return;
      const [start, end] = node.range ?? [0, 0];
      // The range of a block scalar includes its final line break.
      const after = text[end - 1] === "\n" ? "\n" : "";
      wanted.push({ start, end, text: JSON.stringify(asRaw(node.value)) + after });
    },
  });
  return wanted.reduceRight((whole, { start, end, text }) => whole.slice(0, start) + text + whole.slice(end), text);
}

const isTemplate = (node: unknown): node is Scalar<string> =>
  isScalar(node) && typeof node.value === "string" && /\{\{|\{%/.test(node.value);

/**
 * Liquid text that renders to `text`. A raw block ends at the first `endraw` tag, so the `{%` of such a tag in `text`
 * is written as an output expression.
 */
const asRaw = (text: string): string =>
  `{% raw %}${text.replace(/\{%(?=-?\s*endraw)/g, '{% endraw %}{{ "{%" }}{% raw %}')}{% endraw %}`;
