/** Finds what a user must check in imported blueprints: text that is rarely meant literally. */
import { isScalar } from "yaml";
import { NO_BREAK_HINT, NO_BREAK_SPACE } from "../text/yaml-spaces.ts";
import { pathText } from "../gitops/parse/yaml-convert.ts";
import { parseConfigText, unescapeTemplate } from "./config-text.ts";
import { withoutHostTemplates } from "./host-templates.ts";
import { visitSettings } from "./lines.ts";
import type { ImportPlan } from "./plan-import.ts";
import { UNRENDERED } from "./yaml/syntax-errors.ts";

export type TextWarning = { file: string; line: number; path: string; code: string; message: string; hint: string };

const CHECKS = [
  {
    code: "unrendered_template",
    pattern: /\{\{[^{}]*\}\}|\{%[^%]*%\}|<%[-=\s][^%]*%>/,
    message: `${UNRENDERED.message}, which hosts would get literally`,
    hint: `${UNRENDERED.hint}, unless the component expands the template itself`,
  },
  {
    code: "no_break_space",
    pattern: NO_BREAK_SPACE,
    message: "this setting has a no-break space, which the collector does not read as a space",
    hint: NO_BREAK_HINT,
  },
  {
    code: "colon_in_key",
    pattern: /\w:$/,
    isForKeys: true,
    message: "the collector reads the colon as a part of this key",
    hint: "write {key: } with a space, not {key:}",
  },
  {
    code: "other_opamp_server",
    pattern: /^opamp\/./,
    isForKeys: true,
    message: "hosts that run this extension keep reporting to its server",
    hint: "remove it if that server is this one, or is no longer needed",
  },
];

export const textWarnings = ({ files }: ImportPlan): TextWarning[] =>
  files.filter(({ path }) => path.startsWith("blueprints/")).flatMap(({ path, text }) => warningsOf(path, text));

function warningsOf(file: string, text: string): TextWarning[] {
  const { root, lineOf } = parseConfigText({ label: file, text });
  const textOf = (node: unknown): string =>
    isScalar(node) ? unescapeTemplate(withoutHostTemplates(String(node.value))) : "";
  const warnings: TextWarning[] = [];
  visitSettings(root, (path, start, node) => {
    const [key, value] = [start === node ? "" : textOf(start), textOf(node)];
    for (const { pattern, isForKeys, ...warning } of CHECKS) {
      if (pattern.test(key) || (isForKeys !== true && pattern.test(value)))
        warnings.push({ file, line: lineOf(start), path: pathText(path), ...warning });
    }
  });
  return warnings;
}
