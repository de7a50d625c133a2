/**
 * Extracts the collector from a verified archive. Only the binary in the archive's root is written. An archive with
 * links, devices, `..` or absolute paths, or two such binaries is rejected. Sizes are limited while unpacking,
 * because a small archive can contain a very large file.
 */
import { createReadStream } from "node:fs";
import { createGunzip } from "node:zlib";
import { extract, type Header } from "tar-stream";
import { StepError } from "../domain/updater/step-error.ts";

export type Extraction = {
  archive: string;
  /** Name of the binary in the archive's root. */
  binary: string;
  /** Limit for the unpacked size of the whole archive. */
  maxBytes: number;
};

/** Each chunk crosses threads twice. With zlib's default of 16 KiB, that costs more than inflating it. */
const CHUNK_BYTES = 256 * 1024;

/** Passes the binary to `write`. Throws a StepError, after which the written file must not be used. */
export async function extractBinary(
  { archive, binary, maxBytes }: Extraction,
  write: (content: AsyncIterable<unknown>, size: number) => Promise<void>,
): Promise<void> {
  const source = createReadStream(archive, { highWaterMark: CHUNK_BYTES });
  const gunzip = createGunzip({ chunkSize: CHUNK_BYTES });
  const entries = extract();
  // destroying with the error makes the loop below throw it
  source.on("error", (error) => entries.destroy(error));
  gunzip.on("error", (error) => entries.destroy(refuse(`it is not a gzip stream (${error.message})`)));
  let total = 0;
  gunzip.on("data", (chunk: Buffer) => {
    total += chunk.byteLength;
    if (total > maxBytes) entries.destroy(refuse(`it unpacks to more than ${maxBytes} bytes`));
  });
  source.pipe(gunzip).pipe(entries);
  let found = false;
  try {
    for await (const entry of entries) {
      checkEntry(entry.header);
      if (rootName(entry.header) !== binary) {
        entry.resume();
        continue;
      }
      if (found) throw refuse(`it contains ${binary} twice`);
      found = true;
      await write(entry, entry.header.size ?? 0);
    }
  } catch (error) {
    throw error instanceof StepError || isSystemError(error) ? error : refuse("it is not a valid tar archive", error);
  } finally {
    source.destroy();
    gunzip.destroy();
    entries.destroy();
  }
  if (!found) throw refuse(`it does not contain ${binary} in its root`);
}

const refuse = (because: string, cause?: unknown) =>
  new StepError("verification", `the archive was rejected: ${because}`, cause);

const isSystemError = (error: unknown): boolean => typeof (error as NodeJS.ErrnoException).syscall === "string";

/** Throws unless the entry is a folder or regular file below the archive's root. */
function checkEntry({ name, type }: Header): void {
  const shown = JSON.stringify(name.slice(0, 100));
  if (type !== "file" && type !== "contiguous-file" && type !== "directory")
    throw refuse(`${shown} is a ${type ?? "file of unknown type"}`);
  const elements = name.split(/[/\\]/);
  if (/^([/\\]|[A-Za-z]:)/.test(name)) throw refuse(`${shown} is an absolute path`);
  if (elements.includes("..")) throw refuse(`${shown} contains ".."`);
  if (name.includes("\0")) throw refuse(`${shown} is not a valid path`);
}

/** The entry's name if it is a file in the archive's root, including `./name`. Otherwise undefined. */
function rootName({ name, type }: Header): string | undefined {
  if (type === "directory") return undefined;
  const elements = name.split("/").filter((element) => element !== "" && element !== ".");
  return elements.length === 1 ? elements[0] : undefined;
}
