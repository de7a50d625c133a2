/** Adapts the supervisor's configuration file to the installed supervisor. No single file suits every version. */
import { parseDocument, type Document } from "yaml";
import { needsReportsRemoteConfig } from "./supervisor-support.ts";

export type SupervisorBuild = {
  /** Without `v`. */
  version: string;
  /**
   * Whether the supervisor knows `agent.collector_crash_log_snippet_kib`. A supervisor exits on a key that it does not
   * know.
   */
  hasCrashLogSnippet: boolean;
};

const REPORTS_REMOTE_CONFIG = ["capabilities", "reports_remote_config"];
const CRASH_LOG_SNIPPET = ["agent", "collector_crash_log_snippet_kib"];
const PASSTHROUGH_LOGS = ["agent", "passthrough_logs"];
const CRASH_LOG_KIB = 4;

/**
 * Returns the edited text, with its comments. Returns `text` itself when nothing needs to change, or when it is not
 * valid YAML.
 */
export function adaptSupervisorConfig(text: string, build: SupervisorBuild): string {
  return editYaml(text, (config) => {
    if (config.getIn(["capabilities", "accepts_remote_config"]) !== true || !config.hasIn(["agent", "executable"]))
      return;
    if (needsReportsRemoteConfig(build.version)) config.setIn(REPORTS_REMOTE_CONFIG, true);
    else config.deleteIn(REPORTS_REMOTE_CONFIG);
    if (build.hasCrashLogSnippet) setDefault(config, CRASH_LOG_SNIPPET, CRASH_LOG_KIB);
    else config.deleteIn(CRASH_LOG_SNIPPET);
    // Otherwise the collector's output goes to a file that is emptied at each restart, which loses the cause of a
    // crash.
    setDefault(config, PASSTHROUGH_LOGS, true);
  });
}

/** A string setting of a YAML file; undefined when it is absent or the file is not valid YAML. */
export function settingIn(text: string, path: readonly string[]): string | undefined {
  const document = parseDocument(text);
  const value = document.errors.length === 0 ? document.getIn(path) : undefined;
  return typeof value === "string" ? value : undefined;
}

/** Keeps comments. Returns `text` itself when the edit changes no value, or when the text is not valid YAML. */
export function editYaml(text: string, edit: (document: Document) => void): string {
  const document = parseDocument(text);
  if (document.errors.length > 0) return text;
  const before = JSON.stringify(document);
  edit(document);
  return JSON.stringify(document) === before ? text : document.toString({ lineWidth: 0, flowCollectionPadding: false });
}

export function setDefault(document: Document, path: readonly string[], value: unknown): void {
  if (!document.hasIn(path)) document.setIn(path, value);
}
