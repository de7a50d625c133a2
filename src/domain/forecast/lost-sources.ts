/** Names the jobs, targets, units, topics, files and other sources that a change stops reading. */
import { isMap } from "../agents/config-compare.ts";
import { addressOf } from "../collector/addresses.ts";
import type { Source } from "../collector/catalog/columns.ts";
import { usedIds, type Wiring } from "../collector/config.ts";
import { rowOf } from "../collector/id.ts";
import { SIGNALS } from "../data-flow/summary.ts";
import { matchesGlob } from "../pipeline-test/glob.ts";
import { maskInText } from "../secrets/mask.ts";
import { valueAt } from "../value-at.ts";
import type { ConfigEffect } from "./fact-effects.ts";
import { pairUp, SAME_PLACE_OR_NAME, terminalsOf } from "./renames.ts";

/** `key` is equal for two spellings. Two jobs can scrape different things at one address. */
type Name = { text: string; key: string; job: string };
/** `isHidden`: a host supplies some of its settings from a file. */
type Reader = { read: Name[]; excluded: Name[]; isHidden: boolean };

/** The plan cuts a long line. */
const NAMES_PER_LINE = 4;

export function lostSources(old: Wiring, now: Wiring): ConfigEffect[] {
  const [before, after] = [terminalsOf(old, "receivers"), terminalsOf(now, "receivers")];
  const pairs = pairUp(before, after, SAME_PLACE_OR_NAME);
  return before.flatMap((it) => {
    const { reads, listens } = rowOf("receivers", it.id);
    if (Object.keys(listens).length > 0) return [];
    const heir = pairs.get(it)?.id;
    // Another receiver may take a source over, but not one that stays as it is, which may read another server's.
    const heirs = after.filter(
      ({ id, type, settings }) => id === heir || (type === it.type && !before.some((one) => one.settings === settings)),
    );
    return Object.entries(reads).flatMap(([noun, source]) => {
      const was = readerOf(old, it.id, source);
      const changes = changesOf(
        source,
        was,
        heirs.map(({ id }) => readerOf(now, id, source)),
      );
      return changes.flatMap(([verb, names]) => {
        const shown = [...new Set(names.map((name) => shownName(name, source)))];
        return [...Map.groupBy(shown, (_, at) => Math.floor(at / NAMES_PER_LINE)).values()].map((some) => ({
          code: "receiver_narrowed",
          message: `receiver ${heir ?? it.id} ${verb} ${noun}${some.length > 1 ? "s" : ""} ${some.join(", ")}`,
        }));
      });
    });
  });
}

function changesOf({ form, otherwise }: Source, was: Reader, heirs: readonly Reader[]): [verb: string, Name[]][] {
  const missing = (names: readonly Name[], among: readonly Name[]): Name[] => {
    const keys = new Set(among.map(({ job, key }) => `${job} ${key}`));
    const globs = form === "glob" || form === "unit" ? among.filter(({ key }) => /[*?[{]/.test(key)) : [];
    return names.filter(({ job, key }) => !keys.has(`${job} ${key}`) && !globs.some((it) => covers(it.key, key)));
  };
  const read = heirs.flatMap((it) => it.read);
  const excluded = heirs.flatMap((one) =>
    missing(one.excluded, [...was.excluded, ...heirs.flatMap((it) => (it === one ? [] : it.read))]),
  );
  const isUnset = heirs.some((it) => it.read.length === 0);
  // A default, a variable or a pattern may stand for the same source.
  const isOpen =
    (isUnset && (otherwise === "default" || form === "address" || heirs.some((it) => it.isHidden))) ||
    missing(read, was.read).some(({ text }) => /^\^|[*?{]/.test(text));
  const lost = isUnset && otherwise === "all" ? [] : missing(was.read, read);
  const isPartial = form === "glob" && heirs.length > 0;
  return [
    [isPartial ? "may read fewer files, without" : isOpen ? "may no longer read" : "no longer reads", lost],
    ["now reads only", otherwise !== undefined && was.read.length === 0 && !isUnset ? read : []],
    ["now excludes", excluded],
  ];
}

function readerOf(wiring: Wiring, id: string, { at, except = [], form }: Source): Reader {
  const unused: string[] = SIGNALS.filter((signal) => !usedIds(wiring, "receivers", signal).includes(id));
  const visit = (value: unknown, path: readonly string[], job: string): Name[] => {
    if (Array.isArray(value)) return value.flatMap((it) => visit(it, path, job));
    const [first, ...rest] = path;
    if (typeof value === "string" && first === undefined) return [{ text: value, key: keyOf(value, form), job }];
    if (!isMap(value)) return [];
    if (first === undefined) return form === undefined ? visit(Object.keys(value), [], job) : [];
    const own = rest.length > 0 ? value["job_name"] : undefined;
    return unused.includes(first) ? [] : visit(value[first], rest, typeof own === "string" ? own : job);
  };
  const settings = valueAt(wiring.config, ["receivers", id]);
  const namesAt = (paths: readonly string[]): Name[] => paths.flatMap((it) => visit(settings, it.split("."), ""));
  return {
    read: namesAt(at),
    excluded: namesAt(except),
    isHidden: /"\$\{(?:file|https?|yaml):/.test(JSON.stringify(settings ?? {})),
  };
}

const keyOf = (text: string, form: Source["form"]): string =>
  form === "address" ? addressOf(text).place : form === "unit" ? text.replace(/\.service$/, "") : text;

/** An address shows only its host and port, because its login, path and query can be secret. */
function shownName({ text, job }: Name, { form }: Source): string {
  const isPlain = form !== "address" || /^\$\{env:\w+\}(?::\d+)?$/.test(text);
  const { shown = "…", place } = addressOf(text);
  const name = isPlain ? text : `${shown}${shown !== "…" && /[/?]/.test(place) ? "/…" : ""}`;
  return maskInText(name) + (job === "" ? "" : ` (job ${maskInText(job)})`);
}

/**
 * Whether `wide` matches every path that `narrow` does. Only a star can stand for another pattern's wildcard, and only
 * `**` for a `**`.
 */
function covers(wide: string, narrow: string): boolean {
  if (wide === narrow) return true;
  if (/[{\\]/.test(narrow) || (/[*?[]/.test(narrow) && /[?[]/.test(wide))) return false;
  // No literal matches these stand-ins. A `**` must match with no folder, and with more than `wide` could name.
  const path = narrow.replaceAll(/(?<!\*)\*(?!\*)|\?|\[[^\]]*\]/g, "\0");
  return ["", "\0/".repeat(wide.length)].every((folders) =>
    matchesGlob(wide, path.replaceAll("**/", folders).replaceAll("**", `${folders}\0`)),
  );
}
