/** The last result of each control that this tab sent. It outlives the dialog, because an answer may arrive late. */
import type { ControlName } from "../../../api/api-types.ts";
import { serverNow } from "../../../app/clock.ts";
import { createStore, useStore } from "../../../app/store.ts";
import { At } from "../../../ui/time.tsx";
import { CONTROL_LABELS } from "./control-text.ts";
import css from "./controls.module.css";

type RolloutId = { fleet: string; n: number };
type Result = RolloutId & { name: ControlName; at: string; text: string; isSettled: boolean };

const results = createStore<readonly Result[]>([]);

/**
 * A settled result (a successful response) is replaced by any later result for the rollout. A failed or unanswered one
 * stays until the same control is sent again.
 */
export function recordResult({ fleet, n }: RolloutId, name: ControlName, text: string, isSettled = false): void {
  const others = results.get().filter((it) => it.fleet !== fleet || it.n !== n || (it.name !== name && !it.isSettled));
  results.set([...others, { fleet, n, name, text, isSettled, at: new Date(serverNow()).toISOString() }]);
}

export function ControlResults({ fleet, n }: RolloutId) {
  const shown = useStore(results).filter((it) => it.fleet === fleet && it.n === n);
  return (
    <div role="status" className={css.results}>
      {shown.map(({ name, at, text }) => (
        <p key={name} data-testid="answer">
          <strong>{CONTROL_LABELS[name]}</strong> at <At at={at} />: {text}
        </p>
      ))}
    </div>
  );
}
