/** Display labels for the API's identifiers: states, phases, classes and codes. */

/** Exceptions. Any other label is its identifier in sentence case. */
const LABELS: Readonly<Record<string, string>> = {
  ambiguous: "Matches several fleets",
  answering: "Online",
  archive_failed: "Archive unavailable",
  ended: "Finished",
  earlier_stop: "Stopped earlier",
  held: "Blocked",
  no_rollback: "No rollback possible",
  no_way_back: "No rollback target",
  ok: "OK",
  rollback: "Roll back",
  settled: "Resolved",
  silent: "Not responding",
  two_person: "Two-person approval",
  unanswered: "No response",
  unset: "Not set",
  waiting_approval: "Waiting for approval",
  waiting_window: "Waiting for window",
};
const NAMES: Readonly<Record<string, string>> = {
  api: "API",
  awx: "AWX",
  git: "Git",
  gitops: "GitOps",
  http: "HTTP",
  id: "ID",
  oidc: "OIDC",
  opamp: "OpAMP",
  tls: "TLS",
  ui: "UI",
  uid: "UID",
  url: "URL",
  yaml: "YAML",
};

const lookUp = (table: Readonly<Record<string, string>>, key: string): string | undefined =>
  Object.hasOwn(table, key) ? table[key] : undefined;

/** `waiting_approval` becomes "Waiting for approval". An identifier from a newer server still reads well. */
export function labelOf(id: string): string {
  const words = id.split(/[_ ]/).map((word) => lookUp(NAMES, word) ?? word);
  return upperFirst(lookUp(LABELS, id) ?? words.join(" "));
}

/** Server messages start in lower case, because they also appear inside sentences. */
export const upperFirst = (text: string): string => text.charAt(0).toUpperCase() + text.slice(1);

export { capitalizePlain as capitalize } from "../../../src/domain/text/sentence.ts";
