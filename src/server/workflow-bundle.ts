/** Caches the workflow bundle, keyed by its sources and the SDK version. A worker starts five times faster with it. */
import { createHash } from "node:crypto";
import { readdir, readFile, rename, stat, writeFile } from "node:fs/promises";
import { createRequire } from "node:module";
import { join } from "node:path";
import { fileURLToPath } from "node:url";
import { bundleWorkflowCode, type WorkflowBundleWithSourceMap } from "@temporalio/worker";
import { makeFolder, undoUmask } from "../files/make-folder.ts";

const ROOT = fileURLToPath(new URL("../../", import.meta.url));
/** Everything that the dependency rules let a workflow import. */
const SOURCES = ["src/workflows", "src/temporal", "src/domain"];

/** This interceptor changes how workflows behave, so every bundle needs it. */
export const SIGNAL_GUARD = join(ROOT, "src/workflows/signal-guard.ts");

/** What goes into the bundle. */
export const BUNDLED = {
  workflowsPath: join(ROOT, "src/workflows/index.ts"),
  workflowInterceptorModules: [join(ROOT, "src/workflows/report-end.ts"), SIGNAL_GUARD],
};

/** The finished bundle of the built package, relative to `lib/`. */
export const BUILT_BUNDLE = "workflow-bundle.js";

type Log = { info(fields: object, message: string): void; warn(fields: object, message: string): void };

/** An installed package uses its prebuilt bundle. A clone builds one from its sources, and caches it in `build`. */
export async function workflowBundle(log: Log): Promise<{ codePath: string } | WorkflowBundleWithSourceMap> {
  if (!import.meta.url.endsWith(".ts")) return { codePath: join(ROOT, "lib", BUILT_BUNDLE) };
  const codePath = join(ROOT, "build", `workflows-${await sourcesHash()}.js`);
  if ((await stat(codePath).catch(ifAbsent)) !== undefined) return { codePath };
  const bundle = await bundleWorkflowCode(BUNDLED);
  try {
    await makeFolder(join(ROOT, "build"), 0o755);
    await writeFile(`${codePath}.${process.pid}`, bundle.code, { mode: 0o644 });
    await undoUmask(`${codePath}.${process.pid}`, 0o644); // another account may start from the same clone
    await rename(`${codePath}.${process.pid}`, codePath);
    log.info({ codePath }, "workflow bundle cached");
  } catch (err) {
    log.warn({ err }, "cannot cache the workflow bundle; the next start rebuilds it");
  }
  return bundle;
}

/** Changes with every source file that a workflow may load, and with the SDK. */
export async function sourcesHash(): Promise<string> {
  const hash = createHash("sha256");
  const require = createRequire(import.meta.url);
  hash.update((require("@temporalio/worker/package.json") as { version: string }).version);
  for (const folder of SOURCES) {
    const entries = await readdir(join(ROOT, folder), { recursive: true });
    for (const name of entries.filter((entry) => entry.endsWith(".ts") && !entry.endsWith(".test.ts")).toSorted())
      hash.update(`\0${folder}/${name}\0`).update(await readFile(join(ROOT, folder, name)));
  }
  return hash.digest("hex").slice(0, 16);
}

const ifAbsent = (error: NodeJS.ErrnoException): undefined => {
  if (error.code !== "ENOENT") throw error;
};
