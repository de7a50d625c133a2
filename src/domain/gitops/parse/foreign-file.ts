/** Recognizes YAML files of other tools, which get one issue instead of one for each field. */
import { writtenPipelines } from "../../collector/config.ts";
import { closest } from "../../config/closest.ts";
import { decodeText } from "../../text/decode.ts";
import type { Issue } from "../issue-codes.ts";
import { KINDS } from "../kinds.ts";
import { fileIssue } from "../repository-files.ts";
import { isPlainMap, type Plain } from "./plain-json.ts";
import type { YamlFile } from "./yaml-source.ts";

const COLLECTOR = "a collector configuration";
const BY_NAME: readonly (readonly [RegExp, string])[] = [
  [/^mkdocs\.ya?ml$/, "an MkDocs configuration"],
  [/^kustomization\.ya?ml$/, "a Kustomize file"],
  [/^Chart\.yaml$/, "a Helm chart"],
  [/^(?:docker-)?compose(?:\.[\w-]+)?\.ya?ml$/, "a Compose file"],
];
const HELM_ACTION = /\{\{-? *(?:if |with |range )?(?:\.Values|\.Release|\.Chart|include "|toYaml )/;

/** Returns a `not_an_object` issue if no document in the file looks like a Myriarch object. */
export function foreignIssue(file: string, bytes: Uint8Array, yaml: YamlFile): Issue | undefined {
  const [first] = yaml.documents;
  if (first === undefined || !yaml.documents.every(({ data }) => isForeign(data))) return undefined;
  const text = decodeText(bytes);
  const isReadable = yaml.problems.length === 0;
  // A broken object can parse as anything.
  if (!isReadable && text.includes("myriarch.dev/")) return undefined;
  const what = recognize(file.slice(file.lastIndexOf("/") + 1), text, first.data);
  if (what === undefined && !isReadable) return undefined;
  const message =
    what === undefined
      ? "the file has no apiVersion and kind, so it is not a Myriarch object"
      : `the file is ${what}, not a Myriarch object`;
  const hint =
    what === COLLECTOR
      ? `run myrctl import ${file} to turn it into a Blueprint, then delete the file or list it in .myriarchignore`
      : "list it in .myriarchignore, or move the objects into a folder and set gitops.path and --path to it";
  return { ...fileIssue("not_an_object", file, message), line: first.line, hint };
}

function isForeign(data: Plain): boolean {
  if (Array.isArray(data)) return data.every((item) => !isPlainMap(item) || isForeign(item));
  if (!isPlainMap(data)) return false;
  const { apiVersion, kind } = data;
  if (typeof apiVersion === "string" && /myriarch/i.test(apiVersion)) return false;
  if (KINDS.some((known) => known === kind)) return false;
  if (typeof apiVersion === "string") return true;
  if (typeof kind === "string" && closest(kind, KINDS) !== undefined) return false;
  return !Object.hasOwn(data, "spec");
}

function recognize(name: string, text: string, data: Plain): string | undefined {
  const named = BY_NAME.find(([pattern]) => pattern.test(name));
  if (named !== undefined) return named[1];
  if (HELM_ACTION.test(text)) return "a Helm template";
  if (!isPlainMap(data)) return undefined;
  const { apiVersion, receivers, exporters } = data;
  if (typeof apiVersion === "string") return `a manifest of another system (${apiVersion.slice(0, 80)})`;
  const hasPipelines = writtenPipelines(data) !== undefined;
  return hasPipelines || isPlainMap(receivers) || isPlainMap(exporters) ? COLLECTOR : undefined;
}
