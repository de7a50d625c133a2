/** The progress of the running tiers. Their reporters send it as lines of standard output. */

export type Progress = { done: number; files: number; failed: number };

const MARK = "tier progress: ";
export const encodeProgress = (progress: Progress): string => `${MARK}${JSON.stringify(progress)}\n`;

export function decodeProgress(line: string): Progress | undefined {
  const json = new RegExp(`${MARK}(\\{[\\w":,]+\\})$`).exec(line)?.[1];
  return json === undefined ? undefined : (JSON.parse(json) as Progress);
}

export function progressLine(seconds: number, tiers: Iterable<[name: string, progress: Progress | undefined]>): string {
  const parts = Array.from(tiers, ([name, it]) =>
    it === undefined ? name : `${name} ${it.done}/${it.files}${it.failed > 0 ? ` (${it.failed} FAILED)` : ""}`,
  );
  return `${seconds.toFixed(0).padStart(4)} s  files done: ${parts.join(", ")}`;
}
