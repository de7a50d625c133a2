/**
 * A restarted updater cannot redact a value that was replaced before it started. It keeps salted digests of the values,
 * never the values, to notice that and to withhold the older lines.
 */
import { createHmac, randomUUID } from "node:crypto";
import { z } from "zod";
import { parseObject } from "../../domain/data-flow/wire.ts";
import type { Files } from "../disk/files.ts";

const stored = z.object({ salt: z.string(), digests: z.array(z.string()), sinceMs: z.number() });

/** Takes all known secret values. Returns the time since which log lines can be safely redacted, or 0 if all can. */
export type RedactionHorizon = (values: Iterable<string>, nowMs: number) => Promise<number>;

export function redactionHorizon(
  path: string,
  files: Pick<Files, "read" | "writeDurably">,
  onError: (error: unknown) => void,
): RedactionHorizon {
  let state: z.output<typeof stored> | undefined;
  return async (values, nowMs) => {
    // A file that cannot be read counts as damaged, so no log line from before now is shared.
    const text = await files.read(path).catch(() => "");
    state ??= stored.safeParse(parseObject(text ?? "")).data ?? {
      salt: randomUUID(),
      digests: [],
      sinceMs: text === undefined ? 0 : nowMs,
    };
    const { salt } = state;
    const known = new Set(Array.from(values, (value) => createHmac("sha256", salt).update(value).digest("base64")));
    const sinceMs = state.digests.every((digest) => known.has(digest)) ? state.sinceMs : nowMs;
    state = { salt, digests: [...known], sinceMs };
    if (JSON.stringify(state) !== text) await files.writeDurably(path, JSON.stringify(state), 0o600).catch(onError);
    return sinceMs;
  };
}
