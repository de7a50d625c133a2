/** The files and commands that the docs print. */
import { readFileSync } from "node:fs";
import { join } from "node:path";
import { parseAllDocuments } from "yaml";
import { CLONE, stepOf } from "../../support/page-steps.ts";

const GUIDE = "docs/guides/kubernetes.md";

/** The first YAML block below the heading. */
export function yamlOf(heading: string, page = GUIDE): string {
  const [, below = ""] = readFileSync(join(CLONE, page), "utf8").split(`# ${heading}\n`);
  const [, block] = /```yaml\n(.*?)```/s.exec(below) ?? [];
  if (block === undefined) throw new Error(`${page} has no YAML below "${heading}"`);
  return block;
}

export const guideStep = (heading: string): string => stepOf(GUIDE, heading).trim();

export const VALUES_FILES = {
  "gateway-values.yaml": yamlOf("Install a gateway"),
  "agent-values.yaml": yamlOf("Install an agent on each node"),
};

/** The guide's install command for this Helm release. Every release except `agent` uses the gateway's values. */
export const installCommand = (release: string): string =>
  release === "agent"
    ? guideStep("Install an agent on each node")
    : guideStep("Install a gateway").replace(" gateway ", ` ${release} `);

/** The guide's fleet for this release. A key of `edits` is a kind and a path below its `spec`; undefined deletes. */
export function fleetFile(release: string, edits: Readonly<Record<string, unknown>> = {}): Record<string, string> {
  const documents = parseAllDocuments(yamlOf("Describe the fleet").replaceAll("gateway", release));
  for (const [key, value] of Object.entries(edits)) {
    const [kind, ...path] = key.split(".");
    const document = documents.find((it) => it.get("kind") === kind);
    if (document === undefined) throw new Error(`the guide has no ${kind}`);
    if (value === undefined) document.deleteIn(["spec", ...path]);
    else document.setIn(["spec", ...path], value);
  }
  return { [`${release}.yaml`]: documents.map(String).join("") };
}

/** Edits that send the logs through one processor. */
export const withProcessor = (name: string, settings: object): Record<string, unknown> => ({
  "Blueprint.config.processors": { [name]: settings },
  "Blueprint.config.service.pipelines.logs.processors": [name],
});

/** Edits that add this text to every export. */
export const withMark = (value: string): Record<string, unknown> =>
  withProcessor("resource", { attributes: [{ key: "mark", value, action: "upsert" }] });
