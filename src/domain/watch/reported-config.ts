/** The masked configuration of a watched collector, in the form that its group shares. */
import { isOpampExtension } from "../fleet/components.ts";
import { isMap } from "../agents/config-compare.ts";
import { RAW, type ReportedFile } from "../agents/mask-report.ts";
import { hostValuesOf, withPlaceholders } from "./host-values.ts";

type Config = Record<string, unknown>;

/** The files without the values of this one host. Empty if one is unreadable, since a part would mislead. */
export function sharedFiles(
  files: readonly ReportedFile[],
  attributes: Readonly<Config>,
): { name: string; data: Config }[] {
  const readable = files.flatMap(({ name, data }) => (data === undefined ? [] : [{ name, data }]));
  if (readable.length < files.length) return [];
  const values = hostValuesOf(dumpOf(readable) ?? {}, attributes);
  return readable
    .map(({ name, data }) => ({ name, data: withPlaceholders(withoutIdentity(data), values) }))
    .toSorted((a, b) => (a.name < b.name ? -1 : 1));
}

export const rawOf = (files: readonly ReportedFile[]): Config | undefined =>
  files.find(({ name }) => name === RAW)?.data;
export const isExact = (files: readonly ReportedFile[]): boolean => rawOf(files) !== undefined;
export const dumpOf = (files: readonly ReportedFile[]): Config | undefined =>
  files.find(({ name }) => name !== RAW)?.data ?? rawOf(files);

/** Removes the host's identity from the `opamp` extension's settings, because it does not affect behavior. */
function withoutIdentity(config: Config): Config {
  if (!isMap(config["extensions"])) return config;
  const extensions = Object.entries(config["extensions"]).map(([id, settings]): [string, unknown] => {
    if (!isOpampExtension(id) || !isMap(settings)) return [id, settings];
    const kept = Object.entries(settings).filter(([key]) => key !== "instance_uid" && key !== "agent_description");
    return [id, Object.fromEntries(kept)];
  });
  return { ...config, extensions: Object.fromEntries(extensions) };
}

/** JSON with sorted keys and exact integers. It is also YAML, and equal configurations give equal texts. */
export function canonicalJson(value: unknown): string {
  if (Array.isArray(value)) return `[${value.map(canonicalJson).join(",")}]`;
  if (!isMap(value)) return typeof value === "bigint" ? String(value) : JSON.stringify(value ?? null);
  const members = Object.keys(value)
    .toSorted()
    .map((key) => `${JSON.stringify(key)}:${canonicalJson(value[key])}`);
  return `{${members.join(",")}}`;
}

/** Reads `canonicalJson`. Only a text with a long run of digits needs the slower, exact way. */
export const parseCanonical = (text: string): unknown => JSON.parse(text, /\d{16}/.test(text) ? exactly : undefined);

const exactly = (_key: string, value: unknown, { source = "" }: { source?: string } = {}): unknown =>
  !Number.isSafeInteger(value) && /^-?\d+$/.test(source) ? BigInt(source) : value;
