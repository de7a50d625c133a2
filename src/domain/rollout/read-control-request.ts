/**
 * Parses a message to a rollout's workflow. Anyone who can reach Temporal can send one, so only short strings are read. A
 * message with anything else in a known field is refused as a whole.
 */
import { SERVICE_LIMITS, serviceName } from "../data-flow/services/counts.ts";

export type ReadRequest = {
  by?: string;
  reason?: string;
  wave?: string;
  acceptLoss?: string[];
  reapply?: boolean;
  /** The ID of the control request that the API stored. */
  request?: string;
  /** Names of the other fields, for the audit log. Their values may be secrets and are never read. */
  extraKeys?: string[];
  /** Why the message is invalid. If set, it must not be applied. */
  unreadable?: string;
};

const MAX_LENGTHS = { by: 320, reason: 2_000, wave: 63, request: 64 } as const;
type Field = keyof typeof MAX_LENGTHS;

const MAX_EXTRA_KEYS = 20;
const MAX_DIGITS = 4;

/** A sender's name for a signal or a field, as the audit log keeps it. A name that looks like a token or a URL is hidden. */
export const recordedName = (name: string): string =>
  /^[\w .-]{1,40}$/.test(name) && name.replaceAll(/\D/g, "").length <= MAX_DIGITS ? name : "(hidden)";

export const MAX_ACCEPTED = 10 * SERVICE_LIMITS.names;
const isNames = (value: unknown): value is string[] =>
  Array.isArray(value) && value.length <= MAX_ACCEPTED && value.every((it) => typeof it === "string");

/** A missing payload counts as a message without fields. Other fields are accepted: alerting systems add their own. */
export function readControlRequest(sent: unknown): ReadRequest {
  if (sent === undefined || sent === null) return {};
  if (typeof sent !== "object" || Array.isArray(sent))
    return { unreadable: "the payload must be an object with string fields" };
  const read: ReadRequest = {};
  for (const [field, max] of Object.entries(MAX_LENGTHS) as [Field, number][]) {
    const value: unknown = Object.hasOwn(sent, field) ? (sent as Record<string, unknown>)[field] : undefined;
    if (value === undefined || value === null) continue;
    if (typeof value === "string" && value.length <= max) read[field] = value;
    else read.unreadable = `${field} must be a string of at most ${max} characters`;
  }
  // Anything else stays an unknown field, which accepts no loss and must not get an abort refused.
  if ("acceptLoss" in sent && isNames(sent.acceptLoss)) read.acceptLoss = sent.acceptLoss.map(serviceName);
  if ("reapply" in sent && typeof sent.reapply === "boolean") read.reapply = sent.reapply;
  const isKnown = (key: string): boolean =>
    Object.hasOwn(MAX_LENGTHS, key) || ((key === "acceptLoss" || key === "reapply") && key in read);
  const extra = Object.keys(sent).filter((key) => !isKnown(key));
  if (extra.length > 0) read.extraKeys = extra.slice(0, MAX_EXTRA_KEYS).map(recordedName);
  if (extra.length > MAX_EXTRA_KEYS) read.extraKeys?.push(`(${extra.length - MAX_EXTRA_KEYS} more)`);
  return read;
}
