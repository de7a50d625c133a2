/**
 * Whether a collector's effective configuration has a pipeline that receives data. It scans the text, because every
 * collector reports its configuration at each start, and parsing would cost more than the rest of the report.
 */
import { rowOf } from "../collector/id.ts";

const SERVICE = /^service:.*\n(?:[ \t#].*\n|\n)*/m;
/** A pipeline's `receivers`, as a list on one line or as a block. */
const RECEIVERS = /^[ \t]+receivers:[ \t]*(?:\[([^\]\n]*)\]|\n((?:[ \t]*- .*\n)+))/gm;
const MOST_CHARS = 256_000;

/** Returns true when in doubt, because a host that receives data is updated more cautiously. */
export function receivesData(yaml: string): boolean {
  if (!yaml.includes("pipelines")) return false;
  const service = yaml.length > MOST_CHARS ? undefined : SERVICE.exec(`${yaml.replaceAll("\r", "")}\n`)?.[0];
  if (service === undefined) return true;
  const lists = Array.from(service.matchAll(RECEIVERS), ([, inline, block]) => inline ?? block ?? "");
  if (lists.length !== service.split("receivers").length - 1) return true;
  return lists.some((list) => list.split(/[\s,"']+/).some((id) => !/^-?$/.test(id) && !rowOf("receivers", id).isIdle));
}
