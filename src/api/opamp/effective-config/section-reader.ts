/** Parses the top-level sections that many collector configurations share only once. */

/** Returns undefined if the text is not a readable YAML map. */
export type ReadMap = (text: string) => Record<string, unknown> | undefined;

const SECTION_START = /^(?=[a-z]+:)/m;
/** A line that is not indented and starts no section, or anything that could be an anchor. */
const NOT_PLAIN = /^(?![a-z]+:)[^ \n]|[\s[{,:]&\S|[\r\u2028\u2029]/m;
const MAX_SECTIONS = 8;
/** A longer text goes to `read` as a whole, which may refuse it for its size. */
const MAX_SPLIT_CHARS = 256 * 1024;
const MAX_KEPT_CHARS = 4 * MAX_SPLIT_CHARS;

/**
 * Like `read`, but caches each top-level section, because a fleet's configurations usually differ in only one or two.
 * Results share objects and must not be modified. The cache contains secrets, so drop the reader after use.
 */
export function createSectionReader(read: ReadMap): ReadMap {
  const known = new Map<string, ReturnType<ReadMap>>();
  let keptChars = 0;
  const readSection: ReadMap = (section) => {
    if (!known.has(section)) known.set(section, read(section));
    return known.get(section);
  };
  return (text) => {
    const sections = text.length > MAX_SPLIT_CHARS || NOT_PLAIN.test(text) ? [] : text.split(SECTION_START);
    if (sections.length > MAX_SECTIONS || !SECTION_START.test(sections[0] ?? "")) return read(text);
    // A section is a slice that keeps its whole text alive.
    if (sections.some((section) => !known.has(section))) keptChars += text.length;
    if (keptChars > MAX_KEPT_CHARS) {
      known.clear();
      keptChars = text.length;
    }
    const maps = sections.map(readSection);
    return maps.includes(undefined) ? read(text) : Object.fromEntries(maps.flatMap((map) => Object.entries(map ?? {})));
  };
}
