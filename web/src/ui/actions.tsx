/** What a person may do here, always all of it in its order: what each would do, or why it is not possible now. */
import { useState, type ReactNode } from "react";
import type { Me } from "../api/api-types.ts";
import type { Key } from "../api/stream/topics.ts";
import { ActionDialog } from "./action-dialog.tsx";
import { useIsLive, useMe } from "../app/me.ts";
import css from "../features/rollouts/controls.module.css";

export type Action = {
  name: string;
  /** On the button: `Revoke`. */
  verb: string;
  /** Verb and object: `Revoke otelcol-contrib 0.162.0`. */
  title: string;
  /** What it would do, without a dot. */
  effect: string;
  wayBack: string;
  /** As `GET /me` names it: `POST /depots`. */
  call: string;
  /** Why it is not possible now, whatever the role. */
  off?: string | null;
  reason: "required" | "optional" | "none";
  /** Hard to take back: the first thing in focus order is Cancel. */
  isGrave?: boolean;
  /** Fields beside the reason, each with a name. */
  fields?: ReactNode;
  command?: (form: FormData) => string;
  /** Sends it and says what came of it. Rejects with a `Problem`. */
  send: (form: FormData, idempotencyKey: string) => Promise<string>;
  /** Reads that it makes old and of which no event tells. */
  old?: readonly Key[];
};

/** The page's own reasons come first, then the role's. */
export function whyOff({ call, off = null }: Pick<Action, "call" | "off">, me: Me, isLive: boolean): string | null {
  if (!isLive) return "off while the server cannot be reached";
  const may = me.may[call];
  if (may !== undefined && !may.allowed) return may.reason ?? `your role is ${me.role}; this needs ${may.need}`;
  return off;
}

export function Actions({ label, actions }: { label: string; actions: readonly Action[] }) {
  const me = useMe();
  const isLive = useIsLive();
  const [opened, setOpened] = useState<string>();
  const [said, setSaid] = useState<ReadonlyMap<string, string>>(new Map());
  const open = actions.find(({ name }) => name === opened);
  return (
    <section aria-label={label}>
      <ul className={css.controls} data-many={actions.length > 3}>
        {actions.map((action) => {
          const off = whyOff(action, me, isLive);
          const text = said.get(action.name);
          return (
            <li key={action.name}>
              <button
                type="button"
                aria-disabled={off !== null}
                aria-describedby={`why-${action.name}`}
                onClick={() => {
                  if (off === null) setOpened(action.name);
                }}
              >
                {action.verb}
                {off === null ? "…" : ""}
              </button>
              <span className={css.why} id={`why-${action.name}`}>
                {off ?? action.effect}{" "}
                {text !== undefined && (
                  <span className={css.sent} data-testid="answer">
                    {text}
                  </span>
                )}
              </span>
            </li>
          );
        })}
      </ul>
      {open !== undefined && (
        <ActionDialog
          key={open.name}
          action={open}
          off={whyOff(open, me, isLive)}
          say={(text) => setSaid((before) => new Map(before).set(open.name, text))}
          close={() => setOpened(undefined)}
        />
      )}
    </section>
  );
}

/** One action as a button in a table's row or a heading; what came of it stands beside it, unless it is `bare`. */
export function ActionButton({
  action,
  quiet = false,
  bare = false,
}: {
  action: Action;
  quiet?: boolean;
  bare?: boolean;
}) {
  const me = useMe();
  const isLive = useIsLive();
  const [isOpen, setIsOpen] = useState(false);
  const [said, setSaid] = useState("");
  const off = whyOff(action, me, isLive);
  return (
    <span>
      <button
        type="button"
        className={quiet ? "quiet" : undefined}
        aria-disabled={off !== null}
        aria-describedby={off === null ? undefined : `why-${action.name}`}
        onClick={() => {
          if (off === null) setIsOpen(true);
        }}
      >
        {action.verb}
        {off === null ? "…" : ""}
      </button>
      {off !== null && (
        <span className={bare ? "visually-hidden" : css.why} id={`why-${action.name}`}>
          {" "}
          {off}
        </span>
      )}{" "}
      {said !== "" && (
        <span role="status" className={bare ? "visually-hidden" : undefined}>
          {said}
        </span>
      )}
      {isOpen && <ActionDialog action={action} off={off} say={setSaid} close={() => setIsOpen(false)} />}
    </span>
  );
}
