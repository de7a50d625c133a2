/**
 * Compares what references such as `${env:ENDPOINT}` resolve to on the hosts of a group. An exact report shows only the
 * reference, so the server keeps a short digest of each value. Different digests prove a difference, and equal ones
 * prove nothing. Masked values are compared in the same way, except for the secrets that the detector recognizes.
 */
import { hasExpression, isMap } from "../agents/config-compare.ts";
import type { ReportedFile } from "../agents/mask-report.ts";
import { redactConfig } from "../agents/redact-config.ts";
import { MAX_EXAMPLES, type WatchedReportGroup } from "../api-schemas/watched.ts";
import { MASK } from "../secrets/spans.ts";
import { valueAt } from "../value-at.ts";
import { hostValuesOf, withPlaceholders } from "./host-values.ts";
import { canonicalJson, dumpOf, isExact, rawOf } from "./reported-config.ts";
import { isOfOpamp } from "./unseen.ts";

const MAX_REFERENCES = 50;
/** 12 bits. So many values share a digest that it cannot confirm a guess, even with the server's key. */
export const DIGEST_CHARS = 2;

type Files = readonly ReportedFile[];
type Attributes = Readonly<Record<string, unknown>>;
/** By the path of each value. */
export type Digests = Record<string, string> | null;
type Values = [path: string, value: string][];

const textAt = (config: unknown, path: readonly string[]): string => canonicalJson(valueAt(config, path));

/** The values to compare, by path. */
export const resolvedValues = (reported: Files, masked: Files, attributes: Attributes): Values => [
  ...new Map([...suspectedValues(reported, masked, attributes), ...referencedValues(reported, masked, attributes)]),
];

/** The values behind an earlier release's digests are gone, so those digests are only shortened. */
export function withEarlierDigests(digests: Digests, earlier: Digests): Digests {
  const shortened = Object.entries(earlier ?? {}).map(([path, it]): [string, string] => [
    path,
    it.slice(0, it.indexOf(".") + 1 + DIGEST_CHARS),
  ]);
  return earlier === null ? digests : { ...digests, ...Object.fromEntries(shortened) };
}

/** A report that an earlier release has masked no longer has the value to compare. */
function isExpanded(config: unknown, path: readonly string[]): boolean {
  const value = valueAt(config, path);
  return !hasExpression(value) && !canonicalJson(value).includes(MASK);
}

function suspectedValues(reported: Files, masked: Files, attributes: Attributes): Values {
  const shown = rawOf(masked) ?? dumpOf(masked);
  const paths = pathsOf(shown, (value) => typeof value === "string" && value.includes(MASK));
  if (paths.length === 0) return [];
  const source = rawOf(reported) ?? dumpOf(reported);
  const plain = redactConfig(source) as Record<string, unknown>;
  const shared = withPlaceholders(plain, hostValuesOf(dumpOf(masked) ?? {}, attributes));
  return paths
    .filter((path) => !textAt(source, path).includes(MASK) && textAt(plain, path) !== textAt(shown, path))
    .slice(0, MAX_REFERENCES)
    .map((path) => [path.join("."), textAt(shared, path)]);
}

/** Without the references that resolve to the host's own name or address. */
function referencedValues(reported: Files, masked: Files, attributes: Attributes): Values {
  const paths = isExact(masked) ? pathsOf(dumpOf(masked), hasExpression) : [];
  if (paths.length === 0) return [];
  const dump = redactConfig(dumpOf(reported)) as Record<string, unknown>;
  const shared = withPlaceholders(dump, hostValuesOf(dump, attributes));
  return paths
    .filter((path) => isExpanded(dumpOf(reported), path) && textAt(dump, path) === textAt(shared, path))
    .slice(0, MAX_REFERENCES)
    .map((path) => [path.join("."), textAt(dump, path)]);
}

function pathsOf(
  value: unknown,
  fits: (value: unknown) => boolean,
  path: readonly string[] = [],
): (readonly string[])[] {
  if (isOfOpamp(path)) return [];
  if (fits(value)) return [path];
  const members: [string, unknown][] = isMap(value) || Array.isArray(value) ? Object.entries(value) : [];
  return members.flatMap(([key, inner]) => pathsOf(inner, fits, [...path, key]));
}

/** How the hosts of a group divide over the values of one reference. */
export type Spread = {
  path: string;
  hosts: number;
  /** Digests under different keys cannot be compared. */
  keys: number;
  values: number;
  /** The most common values, most common first. */
  common: Pick<WatchedReportGroup, "hosts" | "examples">[];
};

/** Whether `hosts` are few enough beside `peers`, which agree on another value. */
export const isOutnumbered = (hosts: number, peers: number): boolean => peers >= (hosts === 1 ? 2 : 3 * hosts);

export const varyingOf = (spreads: readonly Spread[]): WatchedReportGroup["varying"] =>
  spreads
    .filter(({ keys, values }) => keys === 1 && values > 1)
    .map(({ path, hosts, values, common: [usual, ...others] }) => {
      const peers = usual?.hosts ?? 0;
      const examples = others.flatMap((it) => it.examples).slice(0, MAX_EXAMPLES);
      return {
        path,
        values,
        outliers: isOutnumbered(hosts - peers, peers) ? { hosts: hosts - peers, examples, peers } : null,
      };
    });
