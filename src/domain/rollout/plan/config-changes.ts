/** Which settings a configuration change touched, and whether a later configuration still has that change. */

/** Digests of the values by path. Values themselves are never kept. */
export type Settings = ReadonlyMap<string, string>;
/** `was` or `is` is null if the setting is absent before or after the change. */
export type SettingChange = { path: string; was: string | null; is: string | null };

/** List items count by value, so that adding another item does not look like a fix. Their order has a path of its own. */
export function settingsOf(tree: unknown, digest: (text: string) => string): Settings {
  const settings = new Map<string, string>();
  const visit = (node: unknown, path: string): void => {
    if (Array.isArray(node)) {
      settings.set(`${path}${ORDER}`, digest(JSON.stringify(node)));
      for (const item of node) settings.set(`${path}[${digest(JSON.stringify(item))}]`, "item");
    } else if (typeof node === "object" && node !== null) {
      settings.set(path, "map");
      for (const [key, value] of Object.entries(node)) visit(value, `${path}/${JSON.stringify(key)}`);
    } else settings.set(path, node === null ? "map" : digest(JSON.stringify(node)));
  };
  visit(tree, "");
  return settings;
}
const ORDER = "[]";

export function changesBetween(before: Settings, after: Settings): SettingChange[] {
  const changes = [...new Set([...before.keys(), ...after.keys()])]
    .map((path): SettingChange => ({ path, was: before.get(path) ?? null, is: after.get(path) ?? null }))
    .filter(({ was, is }) => was !== is);
  const hasItemChange = (order: string): boolean =>
    changes.some(({ path }) => path !== order && path.startsWith(order.slice(0, -1)));
  return changes.filter(({ path }) => !path.endsWith(ORDER) || !hasItemChange(path));
}

/** The changes whose setting still has its changed value. */
export const keptOf = (changes: readonly SettingChange[], now: Settings): SettingChange[] =>
  changes.filter(({ path, is }) => (now.get(path) ?? null) === is);

export const keepsAll = (changes: readonly SettingChange[], now: Settings): boolean =>
  changes.length > 0 && keptOf(changes, now).length === changes.length;

/**
 * Whether no changed setting has its old value again. Used for hosts other than the compared one, whose new values may
 * differ.
 */
export const restoresNone = (changes: readonly SettingChange[], now: Settings): boolean =>
  changes.length > 0 && changes.every(({ path, was }) => (now.get(path) ?? null) !== was);

/**
 * The sum of the hashes of a text's lines. Pairs of texts that differ in the same lines have the same difference of
 * sums.
 */
export function lineSum(bytes: Uint8Array): number {
  let [sum, line] = [0, 0];
  for (const byte of bytes) {
    line = Math.imul(line ^ byte, 0x01000193);
    if (byte !== 0x0a) continue;
    sum += line;
    line = 0;
  }
  return sum + line;
}
