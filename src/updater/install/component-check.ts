/** Checks that the new collector has the components that the effective configuration and the supervisor need. */
import { parse } from "yaml";
import { lackingComponents, needsOf } from "../../domain/agents/config-needs.ts";
import { parseComponentList } from "../../domain/gitops/component-list.ts";
import { StepError } from "../../domain/updater/step-error.ts";
import { readForeignFile } from "../disk/files.ts";
import type { Log } from "../host/service.ts";
import type { RunBinary } from "../host/run-program.ts";

const TIMEOUT_MS = 30_000;
/** The list of a full distribution is some 100 KiB. */
const MAX_LIST_BYTES = 4 * 1024 ** 2;
/** The supervisor communicates with its collector through this extension. */
const SUPERVISOR_NEEDS = ["extensions/opamp"];
/**
 * The supervisor uses these when it fails to detect the feature gate for empty pipelines, which happens occasionally.
 */
const SUPERVISOR_WANTS = ["receivers/nop", "exporters/nop"];

/**
 * The components of the effective configuration that the new collector does not list. Deprecated names still work
 * but are not listed, so `validate` decides. Throws (class `preflight`) when a component that every supervisor
 * needs is missing. A build that does not list its components is not checked, which is logged.
 */
export async function missingComponents(effectiveConfig: string, run: RunBinary, log: Log): Promise<string[]> {
  const components = await componentsOf(run, log);
  if (components === undefined) return [];
  const missing = lackingComponents(SUPERVISOR_NEEDS, components);
  if (missing.length > 0) throw lacks(missing, "the supervisor cannot run a collector without it");
  const wished = lackingComponents(SUPERVISOR_WANTS, components);
  if (wished.length > 0)
    log.warn(
      { missing: wished },
      "preflight: the new collector lacks components that the supervisor sometimes needs to start it",
    );
  return lackingComponents(await needs(effectiveConfig, log), components);
}

export const lacks = (missing: readonly string[], remedy: string): StepError =>
  new StepError("preflight", `the new collector lacks ${missing.join(", ")}: ${remedy}`);

async function componentsOf(run: RunBinary, log: Log): Promise<Map<string, string[]> | undefined> {
  const keep = { stream: "stdout", maxBytes: MAX_LIST_BYTES } as const;
  const { code, output } = await run("components", { args: ["components"], timeoutMs: TIMEOUT_MS, keep });
  const read = code === 0 && output.length < MAX_LIST_BYTES ? parseComponentList(output) : undefined;
  if (read?.ok === true) return new Map(Object.entries(read.list));
  log.info(
    { code, bytes: output.length, problem: read?.message },
    "preflight: cannot read the collector's component list",
  );
  return undefined;
}

/** The components that the effective configuration uses. Empty until the supervisor has written that file. */
async function needs(effectiveConfig: string, log: Log): Promise<string[]> {
  const text = (await readForeignFile(effectiveConfig))?.toString("utf8") ?? "";
  try {
    return needsOf(parse(text, { logLevel: "error", uniqueKeys: false })).components;
  } catch (error) {
    log.warn({ error: (error as Error).name }, "preflight: the effective configuration is not valid YAML");
    return []; // `validate` reports an invalid configuration
  }
}
