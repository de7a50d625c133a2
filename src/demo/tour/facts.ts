/** The tour's checks ("facts"). Each has a deadline, and the first failure ends the tour. */
import { setTimeout as delay } from "node:timers/promises";

export class FactFailed extends Error {
  override readonly name = "FactFailed";
}

export type Facts = {
  /** Polls `look` until it returns a value. On timeout, reports the last observation. */
  until: <T>(name: string, look: () => Promise<T | undefined | false>, options?: UntilOptions) => Promise<T>;
  /** Polls until there is no complaint. Use it for state that may be written after the event that the tour just saw. */
  settles(name: string, complaint: Complaint): Promise<void>;
  /** Checks once. Use it only for responses, final records, and things that must not have happened. */
  check(name: string, complaint: Complaint): Promise<void>;
  chapter(title: string): void;
  /** Chapter titles with their seconds. */
  times(): { title: string; seconds: number }[];
};
/** Returns what is wrong, or undefined or an empty string if the check passes. */
type Complaint = () => Promise<string | undefined> | string | undefined;
type UntilOptions = { withinMs?: number; seen?: () => Promise<string> | string; quiet?: boolean; againMs?: number };

const WITHIN_MS = 120_000;
const AGAIN_MS = 200;

export function createFacts(say: (line: string) => void, now: () => number): Facts {
  const chapters: { title: string; startedAt: number }[] = [];
  const startedAt = now();
  const ok = (name: string): void => say(`  ✓ ${name} (${((now() - startedAt) / 1000).toFixed(1)} s)`);
  const facts: Facts = {
    async until(name, look, { withinMs = WITHIN_MS, seen, quiet = false, againMs = AGAIN_MS } = {}) {
      const deadline = now() + withinMs;
      let trouble = "";
      for (;;) {
        try {
          const found = await look();
          if (found !== undefined && found !== false) {
            if (!quiet) ok(name);
            return found;
          }
          trouble = "";
        } catch (error) {
          if (error instanceof FactFailed) throw error;
          // The server may be down on purpose. The last error is reported on timeout.
          trouble = error instanceof Error ? error.message : String(error);
        }
        if (now() > deadline) {
          const last = trouble || (seen === undefined ? "" : await seen());
          throw new FactFailed(
            `timed out after ${withinMs / 1000} s: ${name}${last === "" ? "" : `\n    last seen: ${last}`}`,
          );
        }
        await delay(againMs);
      }
    },
    async settles(name, complaint) {
      let wrong = "";
      await facts.until(name, async () => (wrong = (await complaint()) ?? "") === "", { seen: () => wrong });
    },
    async check(name, complaint) {
      const wrong = await complaint();
      if (wrong !== undefined && wrong !== "") throw new FactFailed(`${name}: ${wrong}`);
      ok(name);
    },
    chapter(title) {
      chapters.push({ title, startedAt: now() });
      say(`\n${chapters.length}. ${title}`);
    },
    times: () =>
      chapters.map(({ title, startedAt: from }, i) => ({
        title,
        seconds: Math.round(((chapters[i + 1]?.startedAt ?? now()) - from) / 100) / 10,
      })),
  };
  return facts;
}
