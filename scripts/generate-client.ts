/**
 * Generates the client's types, src/client/generated/api.ts, from the OpenAPI document. The generator needs an older
 * TypeScript than ours, so it is installed separately from scripts/client-tools into the user's cache. A unit test
 * checks that the file is up to date, without the generator or a network.
 */
import { execFileSync } from "node:child_process";
import { createHash } from "node:crypto";
import { existsSync } from "node:fs";
import { copyFile, mkdir, mkdtemp, readFile, rename, rm, writeFile } from "node:fs/promises";
import { tmpdir } from "node:os";
import { dirname, join } from "node:path";
import { fileURLToPath } from "node:url";
import { cacheFolder } from "../src/embedded/tool-folders.mjs";
import { describeApi } from "./describe-api.ts";

const TOOLS = fileURLToPath(new URL("client-tools/", import.meta.url));
export const GENERATED = fileURLToPath(new URL("../src/client/generated/api.ts", import.meta.url));
const LOCKED = ["package.json", "package-lock.json"] as const;
/** Stands for `string & {}`, which accepts any string but, unlike `string`, keeps the other members of its union. */
const ANY_OTHER = "<any other string>";

/** The first line of an up-to-date generated file. It contains the hash of the OpenAPI document. */
export const headOf = (description: string): string =>
  `// made by node scripts/generate-client.ts from the description ${createHash("sha256").update(description).digest("hex")}`;

if (import.meta.main) await generate();

async function generate(): Promise<void> {
  const folder = await mkdtemp(join(tmpdir(), "generate-client-"));
  try {
    const description = await describeApi();
    const [input, output] = [join(folder, "openapi.json"), join(folder, "api.ts")];
    await writeFile(input, withOpenUnions(description));
    const tool = join(await installTools(), "node_modules/openapi-typescript/bin/cli.js");
    // Fields with defaults are optional in requests. The document marks those that responses always have.
    const args = [input, "--output", output, "--default-non-nullable", "false"];
    execFileSync(process.execPath, [tool, ...args], { cwd: dirname(dirname(dirname(dirname(tool)))), stdio: "pipe" });
    await mkdir(dirname(GENERATED), { recursive: true });
    const types = (await readFile(output, "utf8")).replaceAll(JSON.stringify(ANY_OTHER), "(string & {})");
    await writeFile(GENERATED, `${headOf(description)}\n${types}`);
  } finally {
    await rm(folder, { recursive: true });
  }
}

/** Makes an enum of each string schema with `examples`, as `openEnum` writes them. */
function withOpenUnions(description: string): string {
  const document: unknown = JSON.parse(description, (_key, value: { type?: unknown; examples?: unknown } | null) => {
    if (!Array.isArray(value?.examples) || ![value.type].flat().includes("string")) return value;
    return { ...value, examples: undefined, enum: [...(value.examples as string[]), ANY_OTHER] };
  });
  return JSON.stringify(document);
}

/** Installs the generator unless it is cached, and returns its folder. Each lock file gets its own folder. */
async function installTools(): Promise<string> {
  const hash = createHash("sha256");
  for (const name of LOCKED) hash.update(await readFile(join(TOOLS, name)));
  const folder = join(cacheFolder(), `client-tools-${hash.digest("hex").slice(0, 12)}`);
  if (existsSync(folder)) return folder;
  await mkdir(cacheFolder(), { recursive: true });
  const fresh = await mkdtemp(`${folder}.`);
  try {
    for (const name of LOCKED) await copyFile(join(TOOLS, name), join(fresh, name));
    execFileSync("npm", ["ci", "--ignore-scripts", "--no-audit", "--no-fund"], { cwd: fresh, stdio: "inherit" });
    await rename(fresh, folder);
  } catch (error) {
    await rm(fresh, { recursive: true, force: true });
    throw error;
  }
  return folder;
}
