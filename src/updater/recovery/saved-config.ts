/**
 * Inspects the remote configuration that the supervisor saved. The supervisor writes it in place and before validating
 * it, so a power failure can leave it empty, truncated or zeroed. At its next start (observed with 0.149):
 * - If a body is not a YAML mapping, it exits with "failed loading initial config", on every start.
 * - If the file does not decode, it ignores the file and uses its local configuration.
 * - If the file is empty, it stays up but runs no collector.
 * - It reads only the first of several YAML documents, and accepts a body that is empty or has only comments.
 */
import { parseAllDocuments } from "yaml";
import { decodeRemoteConfig } from "../../protocol/remote-config.ts";
import { readForeignFile } from "../disk/files.ts";

export const SAVED_CONFIG_FILE = "last_recv_remote_config.dat";
/** In the same folder. Contains the collector's instance UID and the status of the saved configuration. */
export const SUPERVISOR_STATE_FILE = "persistent_state.yaml";

/** `because` completes a sentence that starts with "its saved remote configuration". */
export type SavedConfig =
  | { state: "absent" | "usable" }
  | { state: "empty"; because: string }
  | { state: "undecodable"; because: string }
  | { state: "refused"; because: string };

/** Classifies the saved configuration at `path` as the supervisor would find it at its next start. */
export async function readSavedConfig(path: string): Promise<SavedConfig> {
  const bytes = await readForeignFile(path);
  if (bytes === undefined) return { state: "absent" };
  return inspectRemoteConfig(bytes);
}

/**
 * Why the supervisor must not be stopped with the file at `path`; undefined if it is usable or can be repaired
 * later.
 */
export async function savedConfigProblem(path: string): Promise<string | undefined> {
  const found = await readSavedConfig(path);
  return found.state === "refused" || found.state === "undecodable" ? found.because : undefined;
}

export function inspectRemoteConfig(bytes: Uint8Array): SavedConfig {
  // A configuration from a server is never empty: it has at least a hash.
  if (bytes.byteLength === 0) return { state: "empty", because: "is empty" };
  let bodies: Uint8Array[];
  try {
    bodies = Array.from(decodeRemoteConfig(bytes).config.values(), ({ body }) => body);
  } catch {
    return { state: "undecodable", because: "cannot be decoded" }; // the decoder's error would not help the user
  }
  const because = bodies.map(refusedBecause).find((reason) => reason !== undefined);
  return because === undefined ? { state: "usable" } : { state: "refused", because };
}

function refusedBecause(body: Uint8Array): string | undefined {
  try {
    const documents = parseAllDocuments(new TextDecoder("utf-8", { fatal: true }).decode(body));
    const first = "empty" in documents ? undefined : documents[0];
    if (first === undefined) return undefined;
    if (first.errors.length > 0) return "is not valid YAML";
    const value: unknown = first.toJS();
    return value !== null && (typeof value !== "object" || Array.isArray(value)) ? "is not a mapping" : undefined;
  } catch {
    return "is not valid YAML"; // bad UTF-8 or endless aliases, which the supervisor rejects too
  }
}
