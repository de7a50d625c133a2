/** Turns a reported configuration into its stored form, which has no expanded values. */
import { createHash, createHmac, hash } from "node:crypto";
import { maskFiles, type ReportedFile } from "../../../domain/agents/mask-report.ts";
import { keyInUse, type Keys } from "../../../domain/config/rotation.ts";
import { inputsOf, isOwnPort } from "../../../domain/watch/inputs.ts";
import { canonicalJson, dumpOf, sharedFiles } from "../../../domain/watch/reported-config.ts";
import { DIGEST_CHARS, resolvedValues } from "../../../domain/watch/resolved-values.ts";
import type { AgentToServer } from "../../../protocol/messages.ts";
import type { SentBody, WatchedFacts } from "../../../store/agent/agent-config.ts";
import { parseSent, readMap, type StoredFile } from "./effective-config.ts";
import { createSectionReader, type ReadMap } from "./section-reader.ts";

/** A watched host's attributes, or the configurations that another host may be running, the likeliest first. */
export type Reporter = { attributes: Record<string, unknown> } | { sent: readonly SentBody[] };
export type MaskConfig = (files: readonly StoredFile[], from: Reporter) => WatchedFacts & { files: StoredFile[] };

export const reportedFiles = (config: AgentToServer["effectiveConfig"]): StoredFile[] =>
  Array.from(config?.configMap ?? [], ([name, { body }]) => ({ name, body: Buffer.from(body).toString("utf8") }));

type Masked = { parsed: ReportedFile[]; stored: StoredFile[]; digests: WatchedFacts["digests"] };
type Readers = { reported: ReadMap; sent: ReadMap };

/** The extension reports one or two files. Parsing blocks the thread, so more are not read. */
const MAX_WATCHED_FILES = 2;
const MAX_NAME_CHARS = 255;
const MAX_KEPT_CHARS = 4 * 1024 ** 2;
/** The section reader holds unmasked values, so it lives only for a burst of reports. */
const READER_MS = 5_000;

export function createMaskConfig(keys: Keys): MaskConfig {
  // Cache the results, because many hosts report identical files.
  const known = new Map<string, Masked>();
  let keptChars = 0;
  let current: Readers | undefined;
  const readers = (): Readers => {
    if (current === undefined) setTimeout(() => (current = undefined), READER_MS).unref();
    return (current ??= { reported: createSectionReader(readMap), sent: createSectionReader(parseSent) });
  };
  return (files, from) => {
    const secret = keyInUse(keys);
    const origin = "sent" in from ? from.sent.map((it) => it.hash).join() : "watched";
    const key = files
      .reduce((sum, it) => sum.update(`\0${it.name}\0${it.body}`), createHash("sha256").update(secret).update(origin))
      .digest("hex");
    const masked = known.get(key) ?? mask(files, from, readers(), secret);
    if (!known.has(key)) {
      keptChars += masked.stored.reduce((sum, { body }) => sum + body.length, 1_000);
      if (keptChars > MAX_KEPT_CHARS) {
        known.clear();
        keptChars = 0;
      }
      known.set(key, masked);
    }
    const shared = "sent" in from ? [] : sharedFiles(masked.parsed, from.attributes);
    const inputs = inputsOf(dumpOf(shared)).map((input) =>
      isOwnPort(input) ? input : hash("sha256", input, "base64url").slice(0, 12),
    );
    return {
      inputs: inputs.length === 0 ? null : inputs,
      files: masked.stored,
      digests: masked.digests,
      fingerprint: shared.length === 0 ? null : hash("sha256", canonicalJson(shared)),
    };
  };
}

function mask(files: readonly StoredFile[], from: Reporter, read: Readers, secret: Uint8Array): Masked {
  const [sent, limit] = "sent" in from ? [from.sent, Infinity] : [[], MAX_WATCHED_FILES];
  const reported = files.slice(0, limit).map(({ name, body }) => ({
    name: name.slice(0, MAX_NAME_CHARS),
    data: files.length > limit ? undefined : read.reported(body),
  }));
  const parsed = maskFiles(
    reported,
    sent.flatMap(({ body }) => read.sent(body.toString("utf8")) ?? []),
  );
  const maskedFor = sent.map((it) => it.hash);
  return {
    parsed,
    stored: parsed.map(({ name, data }) => ({ name, body: data === undefined ? "" : canonicalJson(data), maskedFor })),
    digests: "sent" in from ? null : digestsOf(resolvedValues(reported, parsed, from.attributes), secret),
  };
}

/**
 * The part before the dot identifies the key. The path is left out, or a value that is used in several settings would
 * get several digests, which together could identify it.
 */
function digestsOf(values: readonly (readonly [path: string, value: string])[], secret: Uint8Array): Masked["digests"] {
  if (values.length === 0) return null;
  const digest = (text: string): string =>
    createHmac("sha256", secret).update(`myriarch watched value v2\0${text}`).digest("base64url");
  const keyId = digest("").slice(0, 12);
  return Object.fromEntries(values.map(([path, value]) => [path, `${keyId}.${digest(value).slice(0, DIGEST_CHARS)}`]));
}
