/** The custom messages of the data flow capability: an updater's reports, and the server's requests for more of them. */
import { BRAND } from "../domain/brand.ts";
import { maskError } from "../domain/data-flow/error-text.ts";
import type { FlowReport } from "../domain/data-flow/summary.ts";
import {
  decodeForStorage,
  decodeReport,
  decodeWatch,
  encodeReport,
  FLOW_LIMITS,
  type StorableReport,
  type WatchRequest,
} from "../domain/data-flow/wire.ts";
import type { CustomMessage } from "./messages.ts";

const { capability, reportType, watchType } = BRAND.dataFlow;
/** UTF-8 needs at most three bytes for a UTF-16 code unit. */
const MAX_BYTES = 3 * (FLOW_LIMITS.reportChars + FLOW_LIMITS.serviceChars);
const decoder = new TextDecoder();

type Message = { customMessage?: CustomMessage };

export const reportMessage = (report: FlowReport): CustomMessage => ({
  capability,
  type: reportType,
  data: Buffer.from(encodeReport(report)),
});

export const watchMessage = (request: WatchRequest): CustomMessage => ({
  capability,
  type: watchType,
  data: Buffer.from(JSON.stringify(request)),
});

/** Undefined if the message has no valid report. Errors are masked again, because the host is not trusted. */
export function reportIn(message: Message): FlowReport | undefined {
  const text = textIn(message, reportType);
  return text === undefined ? undefined : decodeReport(text, maskError);
}

/** Like `reportIn`, but cheaper, for a report that is only stored. */
export function storableReportIn(message: Message): StorableReport | undefined {
  const text = textIn(message, reportType);
  return text === undefined ? undefined : decodeForStorage(text, maskError);
}

/** Undefined if the message has no valid request. */
export function watchIn(message: Message): WatchRequest | undefined {
  const text = textIn(message, watchType);
  return text === undefined ? undefined : decodeWatch(text);
}

function textIn({ customMessage: it }: Message, type: string): string | undefined {
  return it?.capability === capability && it.type === type && it.data.length <= MAX_BYTES
    ? decoder.decode(it.data)
    : undefined;
}
