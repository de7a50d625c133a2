/** What one host's restart with another configuration abandons or merges. */
import { compareConfig } from "../../agents/config-compare.ts";
import { abandonedState, keepersOf, type Abandoned } from "../../collector/stored-state.ts";

const WORD = /[\w.-]+/g;
const KEY = /^\s*[^\s:]+:/;

/**
 * Equal for changes that differ only in words with digits that they leave alone, such as host names and addresses.
 * Such changes abandon and merge the same, so only one of them is parsed.
 */
export function shapeOfChange(before: string, after: string): string {
  const [old, now] = [new Set(before.split("\n")), new Set(after.split("\n"))];
  const exact = [...old, ...now].map((line) => (old.has(line) && now.has(line) ? KEY.exec(line)?.[0] : line));
  const [kept, numbers] = [new Set(exact.join(" ").match(WORD)), new Map<string, number>()];
  return `${before}\0${after}`.replaceAll(WORD, (word) => {
    if (kept.has(word) || !/\d/.test(word) || word.startsWith("k8s")) return word;
    if (!numbers.has(word)) numbers.set(word, numbers.size);
    return `\0${numbers.get(word)}`;
  });
}

/**
 * The state that `after` abandons on a host with its own configuration. An effective configuration expands
 * references, and adds or omits defaults. So a component that keeps its ID and a storage needs a certain difference.
 */
export function abandonedByAdoption(effective: unknown, after: unknown): Abandoned[] {
  const next = keepersOf(after);
  const moved = abandonedState(keepersOf(compareConfig(after, effective).projection), next);
  return abandonedState(keepersOf(effective), next).filter(({ section, id, signal, what }) => {
    const isSame = (it: Record<"section" | "id" | "signal", string>): boolean =>
      it.section === section && it.id === id && it.signal === signal;
    return moved.some(isSame) || !next.some((it) => isSame(it) && it.states.some((one) => one.what === what));
  });
}
