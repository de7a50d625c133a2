/** "Did you mean": the known name that a mistyped one most likely stands for. */
import { editDistance } from "../edit-distance.ts";

/** The nearest of `known` within two edits (one for names up to four characters), or undefined. */
export function closest(name: string, known: readonly string[]): string | undefined {
  const most = name.length <= 4 ? 1 : 2;
  let best: { name: string; edits: number } | undefined;
  for (const candidate of known) {
    const edits =
      candidate.toLowerCase() === name.toLowerCase() ? 0 : editDistance(name.toLowerCase(), candidate.toLowerCase());
    if (edits <= most && (best === undefined || edits < best.edits)) best = { name: candidate, edits };
  }
  return best?.name;
}
