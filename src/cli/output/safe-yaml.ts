import { Document, visit } from "yaml";
import { escapeUnshown } from "../../domain/text/unshown.ts";

/** YAML with the same data, but without characters that a terminal would act on. */
export function safeYaml(value: unknown): string {
  const document = new Document(value);
  visit(document, {
    Scalar(_key, node) {
      if (typeof node.value === "string" && escapeUnshown(node.value) !== node.value) node.type = "QUOTE_DOUBLE";
    },
  });
  return escapeUnshown(document.toString(), "yaml").trimEnd();
}
