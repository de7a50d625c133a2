/** What a processor or connector does with its data, according to its row and its settings. */
import { durationAt, listAt, settingAt, textsAt } from "./config.ts";
import type { Step } from "./catalog/columns.ts";
import { stepRowOf, typeOf } from "./id.ts";

/** For an unknown type, its name is the only hint. */
export const selectionOf = (id: string): Step["selects"] =>
  stepRowOf(id).selects ?? (/sampl/.test(typeOf(id)) ? "bySampling" : /filter/.test(typeOf(id)) ? "byRule" : undefined);

export function buffers(id: string, settings: unknown): boolean {
  const { buffer } = stepRowOf(id);
  return buffer !== undefined && settingAt(settings, buffer.enabledBy) !== false;
}

export function bufferMs(id: string, settings: unknown): number {
  const { buffer } = stepRowOf(id);
  if (buffer === undefined || !buffers(id, settings)) return 0;
  const ownMs = durationAt(settings, buffer.setBy) ?? buffer.ms;
  // These operators wait for the rest of a record.
  const joiners = listAt(settings, "operators").filter((it) => settingAt(it, "type") === "recombine");
  return joiners.reduce<number>((ms, it) => ms + (durationAt(it, "force_flush_period") ?? 5_000), ownMs);
}

/** The request headers that outlast its buffer. */
export const keptHeaders = (id: string, settings: unknown): string[] =>
  textsAt(settingAt(settings, stepRowOf(id).batchesBy));

/** Without `header`: whether it loses what no buffer keeps, such as the sender's address. */
export const losesContext = (id: string, settings: unknown, header?: string): boolean =>
  buffers(id, settings) && !keptHeaders(id, settings).some((it) => it.toLowerCase() === header?.toLowerCase());
