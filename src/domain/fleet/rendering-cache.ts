/** A size-bounded cache of renderings. */

export type RenderingCache<T> = {
  get(key: string): T | undefined;
  /** `size` must use the same unit as the cache's `maxSize`. */
  set(key: string, value: T, size: number): void;
};

/**
 * A cache with two generations. When the young one reaches `maxSize` it becomes the old one, and entries not used
 * since are dropped. A caller that cycles through all keys, as a plan does, always hits as long as they fit. At
 * most twice `maxSize` is kept.
 */
export function createRenderingCache<T>(maxSize: number): RenderingCache<T> {
  type Entry = { value: T; size: number };
  let young = new Map<string, Entry>();
  let old = new Map<string, Entry>();
  let size = 0;
  const keep = (key: string, entry: Entry): void => {
    if (size > 0 && size + entry.size > maxSize) {
      old = young;
      young = new Map();
      size = 0;
    }
    young.set(key, entry);
    size += entry.size;
  };
  return {
    get(key) {
      const known = young.get(key);
      if (known !== undefined) return known.value;
      const before = old.get(key);
      if (before === undefined) return undefined;
      old.delete(key);
      keep(key, before);
      return before.value;
    },
    set: (key, value, entrySize) => keep(key, { value, size: entrySize }),
  };
}
