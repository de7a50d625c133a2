/**
 * Scans an AgentToServer frame without decoding it, to recognize heartbeats and unchanged health reports, which are
 * nearly all traffic. Anything unusual goes to the full decoder.
 */
export type Scan = {
  /** Offset of the instance UID, or -1 if it is absent or not 16 bytes long. */
  uidAt: number;
  /** Undefined when it does not fit a double exactly. */
  sequenceNum: number | undefined;
  capabilities: number | undefined;
  /** Offset of the health sub-message, or -1 if it is absent. */
  healthAt: number;
  healthEnd: number;
  /** True if the frame contains only the UID, sequence number, capabilities and at most one health report. */
  plain: boolean;
  /** Like `plain`, but it may also have a custom message. */
  plainButCustom: boolean;
};

const CUSTOM_MESSAGE = 0x6a;
const LARGEST_EXACT = 2 ** 49;

/** Returns field offsets without validating their content. Undefined for a truncated or unusual frame. */
export function scanAgentToServer(frame: Uint8Array): Scan | undefined {
  const reader: Reader = { frame, at: frame[0] === 0 ? 1 : 0 };
  const scan: Scan = {
    uidAt: -1,
    sequenceNum: 0,
    capabilities: 0,
    healthAt: -1,
    healthEnd: -1,
    plain: true,
    plainButCustom: true,
  };
  while (reader.at < frame.length) {
    const tag = varint(reader);
    if (tag === undefined || !scanField(scan, reader, tag)) return undefined;
  }
  return scan;
}

type Reader = { frame: Uint8Array; at: number };

/** False when the field cannot be skipped. */
function scanField(scan: Scan, reader: Reader, tag: number): boolean {
  const type = tag & 7;
  if (type === 0) {
    const value = varint(reader);
    if (tag === 0x10) scan.sequenceNum = value;
    else if (tag === 0x20) scan.capabilities = value;
    else scan.plain = scan.plainButCustom = false;
    return value !== undefined;
  }
  const length = type === 2 ? varint(reader) : type === 1 ? 8 : type === 5 ? 4 : undefined;
  if (length === undefined || reader.at + length > reader.frame.length) return false;
  // Leave a frame with two health reports to the decoder, which would not return the first one.
  if (tag === 0x2a && scan.healthAt >= 0) return false;
  if (tag === 0x0a && length === 16 && scan.uidAt === -1) scan.uidAt = reader.at;
  else if (tag === 0x2a) {
    scan.healthAt = reader.at;
    scan.healthEnd = reader.at + length;
  } else if (tag === CUSTOM_MESSAGE) scan.plain = false;
  else scan.plain = scan.plainButCustom = false;
  reader.at += length;
  return true;
}

/** Undefined if the varint is truncated, or too large to be exact. */
function varint(reader: Reader): number | undefined {
  let value = 0;
  for (let factor = 1; factor <= LARGEST_EXACT; factor *= 128) {
    const byte = reader.frame[reader.at++];
    if (byte === undefined) return undefined;
    value += (byte & 0x7f) * factor;
    if (byte < 0x80) return value;
  }
  return undefined;
}
