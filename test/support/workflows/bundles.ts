/** Workflow bundles, built once for all test files and kept in `build` under the hash of their sources. */
import { createHash } from "node:crypto";
import { existsSync } from "node:fs";
import { mkdir, readFile, rename, writeFile } from "node:fs/promises";
import { join } from "node:path";
import { bundleWorkflowCode, DefaultLogger } from "@temporalio/worker";
import { lock } from "../../../src/embedded/lock-file.mjs";
import { SIGNAL_GUARD, sourcesHash } from "../../../src/server/workflow-bundle.ts";

export type Bundle = { codePath: string };

const ROOT = join(import.meta.dirname, "../../..");
const FOLDER = join(ROOT, "build", "test-bundles");
const bundles = new Map<string, Promise<Bundle>>();

/** `entry` is relative to the repository. It may import from `src/workflows`, `src/temporal` and `src/domain` only. */
export function bundleOf(entry = "src/workflows/index.ts"): Promise<Bundle> {
  const bundle = bundles.get(entry) ?? build(join(ROOT, entry));
  bundles.set(entry, bundle);
  return bundle;
}

async function build(workflowsPath: string): Promise<Bundle> {
  const hash = createHash("sha256").update(await sourcesHash());
  const codePath = join(FOLDER, `${hash.update(await readFile(workflowsPath)).digest("hex")}.js`);
  if (existsSync(codePath)) return { codePath };
  await mkdir(FOLDER, { recursive: true });
  // Several workers ask for a new bundle at the same time.
  const held = await lock(`${codePath}.lock`, "bundling workflows");
  try {
    if (!existsSync(codePath)) await write(workflowsPath, codePath);
    return { codePath };
  } finally {
    held.release();
  }
}

async function write(workflowsPath: string, codePath: string): Promise<void> {
  const { code } = await bundleWorkflowCode({
    workflowsPath,
    workflowInterceptorModules: [SIGNAL_GUARD],
    logger: new DefaultLogger("ERROR"),
  });
  await writeFile(`${codePath}.${process.pid}`, code);
  await rename(`${codePath}.${process.pid}`, codePath);
}
