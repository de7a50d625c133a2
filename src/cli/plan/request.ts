/** The timeout and the files of a plan request. */
import type { ReadRevision } from "../repo/revision.ts";

/** Long, because the server fetches, validates, renders and compares within one request. */
export const PREVIEW_TIMEOUT_MS = 120_000;

export const filesOf = ({ files }: ReadRevision): { path: string; content: string }[] =>
  files.flatMap(({ path, bytes }) => (bytes === undefined ? [] : [{ path, content: new TextDecoder().decode(bytes) }]));
