/** Parses a collector's JSON log, to track a run's progress and detect errors that lost data. */
import { isPlainMap, type PlainMap } from "../gitops/parse/plain-json.ts";
import { parseJson } from "./otlp.ts";

/**
 * Log messages that mean data loss. A buffering component cannot return a downstream error, only log it, so the loss
 * would otherwise look like filtering.
 */
const LOSS = /^(?:Exporting failed|Sender failed|ConsumeLogs\(\) failed|Error sending spans|failed to consume)/i;
/** One poll reads the file, and the next flushes its last entry. The third starts when both have ended. */
const POLLS = 3;
const MAX_LINES = 20;
const MAX_LINE_LENGTH = 1000;

export class CollectorLog {
  isReady = false;
  isShutDown = false;
  loss: string | undefined;
  /** Listening ports by receiver ID. */
  readonly ports = new Map<string, number>();
  readonly warnings = new Set<string>();
  /** Log lines that are not JSON, such as startup errors and panics. */
  readonly plain: string[] = [];
  readonly #polls = new Map<unknown, number>();

  hasRead(path: string): boolean {
    return (this.#polls.get(path) ?? 0) >= POLLS;
  }

  add(line: string): void {
    const entry = parseJson(line);
    if (isPlainMap(entry)) this.#addEntry(entry);
    else if (line.trim() !== "" && this.plain.length < MAX_LINES) this.plain.push(line.slice(0, MAX_LINE_LENGTH));
  }

  #addEntry(entry: PlainMap): void {
    const field = (key: string): string => (typeof entry[key] === "string" ? entry[key] : "");
    const [message, component] = [field("msg"), field("otelcol.component.id")];
    if (message.startsWith("Everything is ready")) this.isReady = true;
    if (message.startsWith("Shutdown complete")) this.isShutDown = true;
    if (message === "Starting HTTP server") this.ports.set(component, Number(field("endpoint").split(":").at(-1)));
    if (message === "Consuming files")
      for (const path of [entry["paths"]].flat()) this.#polls.set(path, (this.#polls.get(path) ?? 0) + 1);
    if (["debug", "info"].includes(field("level")) || field("error") === "") return;
    const parts = [component, field("operator_id"), message, field("error"), field("statement")];
    const text = parts.filter(Boolean).join(": ").replaceAll("\n", "; ").slice(0, MAX_LINE_LENGTH);
    if (LOSS.test(message)) this.loss ??= text;
    else if (this.warnings.size < MAX_LINES) this.warnings.add(text);
  }
}
