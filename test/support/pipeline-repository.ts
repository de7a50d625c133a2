/** Copies of a repository with pipeline tests, and faults that its tests must catch. */
import { cp, mkdtemp, readFile, writeFile } from "node:fs/promises";
import { join } from "node:path";

export type Edit = readonly [from: string, to: string];

/** Each fault is keyed by the name of the one pipeline test that it breaks. */
export const FAULTS = {
  filter: ["< SEVERITY_NUMBER_INFO", "<= SEVERITY_NUMBER_INFO"],
  redaction: ["4[0-9]{15}", "4[0-9]{16}"],
  order: ["transform/route, filter/health", "filter/health, transform/route"],
  parser: ["[A-Z]+", "[a-z]+"],
} as const satisfies Record<string, Edit>;

export async function editShop(folder: string, edits: readonly Edit[]): Promise<void> {
  let text = await readFile(join(folder, "shop.yaml"), "utf8");
  for (const [from, to] of edits) {
    if (!text.includes(from)) throw new Error(`shop.yaml does not contain ${from}`);
    text = text.replace(from, () => to);
  }
  await writeFile(join(folder, "shop.yaml"), text);
}

/** Copies the repository into a new folder below `parent`, and applies `edits`. `tests` replace its pipeline tests. */
export async function copyShop(
  parent: string,
  edits: readonly Edit[] = [],
  tests?: readonly object[],
): Promise<string> {
  const folder = await mkdtemp(join(parent, "shop-"));
  await cp(join(import.meta.dirname, "../fixtures/pipeline-tests"), folder, { recursive: true });
  await editShop(folder, edits);
  const named = tests?.map((test, index) => ({ name: `test ${index}`, ...test }));
  if (named) await writeFile(join(folder, "samples/tests/shop.yaml"), JSON.stringify({ fleet: "shop", tests: named }));
  return folder;
}
