/** Loads the workflows of the rollout engine from their source, with workflow-api.ts in place of the SDK. */
import { registerHooks } from "node:module";
import type { Callable } from "./server.ts";

const FOLDER = new URL("../../../../src/workflows/", import.meta.url).href;
const API = new URL("workflow-api.ts", import.meta.url).href;
/** Keeps these modules apart from those that the process may load with the SDK. */
const MARK = "?model";

const hooks = registerHooks({
  resolve(specifier, context, next) {
    const isFromWorkflow = context.parentURL?.endsWith(MARK) === true;
    const resolved = next(isFromWorkflow && specifier === "@temporalio/workflow" ? API : specifier, context);
    return isFromWorkflow && resolved.url.startsWith(FOLDER) ? { ...resolved, url: resolved.url + MARK } : resolved;
  },
  load(url, context, next) {
    const loaded = next(url, context);
    if (!url.endsWith(MARK)) return loaded;
    const source = typeof loaded.source === "string" ? loaded.source : new TextDecoder().decode(loaded.source);
    return { ...loaded, source: `import { WorkflowDate as Date } from "${API}";${source}` };
  },
});

async function load(file: string, name: string): Promise<Record<string, Callable>> {
  const module = (await import(`${FOLDER}${file}${MARK}`)) as Record<string, Callable | undefined>;
  const workflow = module[name];
  if (workflow === undefined) throw new Error(`src/workflows/${file} does not export ${name}`);
  return { [name]: workflow };
}

/** The workflow functions, keyed by workflow type. */
export const WORKFLOWS: Record<string, Callable> = {
  ...(await load("rollout.ts", "rollout")),
  ...(await load("wave.ts", "wave")),
  ...(await load("catch-up.ts", "catchUp")),
};
hooks.deregister();
