/**
 * Single keys, for whoever works here all day. They are silent in fields, in dialogs and with modifiers, and can be switched
 * off, for voice control and screen readers. None of them sends anything.
 */
import { useEffect, useRef } from "react";
import { keysChoice } from "./settings.ts";

/** What the help lists; `g` waits for its second key. */
export const KEYS: readonly { keys: string; does: string }[] = [
  { keys: "g o", does: "Overview" },
  { keys: "g r", does: "Rollouts" },
  { keys: "g f", does: "Fleets" },
  { keys: "g a", does: "Agents" },
  { keys: "g g", does: "Git" },
  { keys: "g d", does: "Depots" },
  { keys: "g u", does: "Audit" },
  { keys: "/", does: "the search" },
  { keys: "p", does: "on a rollout: opens Pause" },
  { keys: "j k, arrows, Home, End", does: "in a table of targets: rows; Enter opens one" },
  { keys: "?", does: "this list" },
];

const SECOND_MS = 1_500;
const isTyping = (target: EventTarget | null): boolean =>
  target instanceof Element && target.closest("input, textarea, select, dialog, [popover]") !== null;

/** Runs `run` when the key, or the two keys as `g o`, are pressed. */
export function useKey(keys: string, run: () => void): void {
  const latest = useRef(run);
  useEffect(() => {
    latest.current = run;
  });
  useEffect(() => {
    const [first = "", second] = keys.split(" ");
    let firstAt = Number.NEGATIVE_INFINITY;
    const press = (event: KeyboardEvent): void => {
      if (event.ctrlKey || event.metaKey || event.altKey || event.repeat) return;
      if (keysChoice.get() === "off" || isTyping(event.target)) return;
      const inTime = event.timeStamp - firstAt < SECOND_MS;
      firstAt = event.key === first ? event.timeStamp : Number.NEGATIVE_INFINITY;
      const meant = second === undefined ? event.key === first : inTime && event.key === second;
      if (!meant) return;
      event.preventDefault();
      latest.current();
    };
    addEventListener("keydown", press);
    return () => removeEventListener("keydown", press);
  }, [keys]);
}
