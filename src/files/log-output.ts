/**
 * Standard output and error for programs that must keep serving when their log cannot be written. pino's own destination
 * throws on a full disk and then retries forever, and a pipe that nobody reads blocks it or fills the memory.
 */
import { writeSync } from "node:fs";

export type LogOutput = { write: (chunk: string | Uint8Array) => void };
/** Returns the number of bytes written, or throws. */
type Write = (bytes: Uint8Array) => number;

const MAX_QUEUED_BYTES = 1024 ** 2;
const RETRY_MS = 50;
/** At exit, a slow reader gets this many retries. */
const LAST_RETRIES = 10;

/** Writes at once, queues what does not fit, and drops the rest. `flush` returns whether the queue is empty. */
export function createLogOutput(write: Write, maxBytes = MAX_QUEUED_BYTES): LogOutput & { flush: () => boolean } {
  const queue: Uint8Array[] = [];
  let [queued, dropped] = [0, 0];
  let retry: NodeJS.Timeout | undefined;
  const add = (bytes: Uint8Array): void => {
    queue.push(bytes);
    queued += bytes.length;
  };
  const flush = (): boolean => {
    for (let next = queue[0]; next !== undefined; next = queue[0]) {
      const written = tryWrite(write, next);
      queued -= written;
      if (written < next.length) {
        queue[0] = next.subarray(written);
        retry = retry?.refresh() ?? setTimeout(flush, RETRY_MS).unref();
        return false;
      }
      queue.shift();
      if (queue.length > 0 || dropped === 0) continue;
      add(Buffer.from(droppedLine(dropped)));
      dropped = 0;
    }
    return true;
  };
  return {
    flush,
    write(chunk) {
      if (dropped > 0 || queued >= maxBytes) dropped++;
      else add(Buffer.from(chunk));
      flush();
    },
  };
}

function tryWrite(write: Write, bytes: Uint8Array): number {
  try {
    return write(bytes);
  } catch {
    return 0; // The log is the only place where this could be reported.
  }
}

function droppedLine(dropped: number): string {
  const msg = "dropped log lines because the log's disk was full or its reader was too slow";
  return `${JSON.stringify({ level: 40, time: new Date().toISOString(), dropped, msg })}\n`;
}

const outputs = new Map<string, LogOutput>();

export function logOutput(name: "stdout" | "stderr"): LogOutput {
  const output = outputs.get(name) ?? open(process[name]);
  outputs.set(name, output);
  return output;
}

function open(stream: NodeJS.WriteStream & { fd: number }): LogOutput {
  // Node.js and libraries write their warnings to the stream itself.
  stream.on("error", () => undefined);
  const pipe =
    stream.isTTY || process.platform === "win32"
      ? undefined
      : (Reflect.get(stream, "_handle") as { setBlocking?: (isOn: boolean) => void } | undefined);
  const { write, flush } = createLogOutput((bytes) => {
    // Each process that shares the pipe makes it blocking again when it starts or exits.
    pipe?.setBlocking?.(false);
    return writeSync(stream.fd, bytes);
  });
  process.on("exit", () => {
    for (let i = 0; i < LAST_RETRIES && !flush(); i++)
      Atomics.wait(new Int32Array(new SharedArrayBuffer(4)), 0, 0, RETRY_MS);
  });
  return { write };
}
