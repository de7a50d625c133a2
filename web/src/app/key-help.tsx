/** The keys of the pages, opened by `?` or from the settings. */
import { useRef } from "react";
import { useNavigate } from "react-router";
import { KEYS, useKey } from "./keys.ts";
import css from "../features/rollouts/control-dialog.module.css";

/** Also listens to the keys that go to other pages. */
export function KeyHelp() {
  const dialog = useRef<HTMLDialogElement>(null);
  const navigate = useNavigate();
  useKey("?", () => dialog.current?.showModal());
  useKey("g o", () => void navigate("/"));
  useKey("g r", () => void navigate("/rollouts"));
  useKey("g f", () => void navigate("/fleets"));
  useKey("g a", () => void navigate("/agents"));
  useKey("g g", () => void navigate("/git"));
  useKey("g d", () => void navigate("/depots"));
  useKey("g u", () => void navigate("/audit"));
  return (
    <dialog ref={dialog} className={css.dialog} aria-labelledby="keys-title">
      <form method="dialog">
        <h2 id="keys-title">Keys</h2>
        <dl className={css.keys}>
          {KEYS.map(({ keys, does }) => (
            <div key={keys}>
              <dt className="mono">{keys}</dt>
              <dd>{does}</dd>
            </div>
          ))}
        </dl>
        <div className={css.buttons}>
          <span className="muted">They can be switched off in the settings.</span>
          <button type="submit">Close</button>
        </div>
      </form>
    </dialog>
  );
}
