/**
 * Validates the manifests in deploy/kubernetes against the Kubernetes schemas bundled with the validator. It needs no
 * cluster.
 */
import { execFile } from "node:child_process";
import { readFileSync } from "node:fs";
import { mkdtemp, rm, writeFile } from "node:fs/promises";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { fileURLToPath } from "node:url";
import { promisify } from "node:util";
import { afterAll, beforeAll, describe, expect, test } from "vitest";
import { parseAllDocuments } from "yaml";
import { renderManifests } from "../support/manifests.ts";
import { findPythonTool } from "../support/python/python-tool.ts";

const run = promisify(execFile);
const folder = fileURLToPath(new URL("../../deploy/kubernetes/", import.meta.url));
const example = `${folder}example`;
/** The Kubernetes versions that deploy/kubernetes/README.md names. */
const VERSIONS = ["1.29", "1.37"] as const;

const tool = await findPythonTool("kubernetes-validate", "MYRIARCH_KUBERNETES_VALIDATE");
if (tool.path === undefined) console.log(`kubernetes: skipped, ${tool.why}`);
const rendered = await run("kubectl", ["kustomize", example]).then(
  ({ stdout }) => stdout,
  (error: NodeJS.ErrnoException) => {
    if (error.code !== "ENOENT") throw error;
  },
);

describe.skipIf(tool.path === undefined)("every resource matches the schema", () => {
  let place: string;
  beforeAll(async () => void (place = await mkdtemp(join(tmpdir(), "myriarch-kubernetes-"))));
  afterAll(() => rm(place, { recursive: true, force: true }));
  /** Rejects if a resource does not match its schema. */
  const validate = async (resources: readonly object[], version: string): Promise<string> => {
    const file = join(place, "all.yaml");
    await writeFile(file, resources.map((it) => JSON.stringify(it)).join("\n---\n"));
    const { stdout, stderr } = await run(tool.path ?? "", ["--strict", "--kubernetes-version", version, file]);
    return stdout + stderr;
  };

  test.each(VERSIONS)("of Kubernetes %s, with and without the uploads component", async (version) => {
    for (const components of [[], [`${folder}uploads`]]) {
      // The validator has no schemas for custom resources; scripts/kubernetes.test.ts checks these two.
      const resources = renderManifests(example, components).filter(
        ({ kind }) => kind !== "Gateway" && kind !== "HTTPRoute",
      );
      expect((await validate(resources, version)).match(/ passed for resource /g)).toHaveLength(resources.length);
    }
  });

  test("of the Kubernetes versions that the README names", () => {
    expect(readFileSync(`${folder}README.md`, "utf8")).toContain(`schemas of Kubernetes ${VERSIONS.join(" and ")}`);
  });

  test("and the validator rejects a resource with an unknown field", async () => {
    const [first = {}] = renderManifests(example);
    await expect(validate([{ ...first, spce: {} }], VERSIONS[0])).rejects.toMatchObject({
      stdout: expect.stringContaining("spce"),
    });
  });
});

test.skipIf(rendered === undefined)("kustomize builds the same resources as our test helper", () => {
  const plain = (rendered ?? "").replaceAll(/(name: myriarch-(?:server|installation|depots))-[a-z0-9]{10}$/gm, "$1");
  const sorted = (resources: readonly object[]): string[] =>
    resources.map((it) => JSON.stringify(it, keys(it))).toSorted();
  expect(sorted(parseAllDocuments(plain).map((document) => document.toJS() as object))).toEqual(
    sorted(renderManifests(example)),
  );
});

/** All keys at any depth, sorted. As a `JSON.stringify` replacer, this makes the output independent of key order. */
function keys(value: unknown, found = new Set<string>()): string[] {
  if (typeof value === "object" && value !== null)
    for (const [key, inner] of Object.entries(value)) keys(inner, found.add(key));
  return [...found].toSorted();
}
