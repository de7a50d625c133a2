/**
 * The dialog of an action: what it would do, its fields, the reason, the server's answer. As with the controls of a rollout
 * nothing is shown as done before it is, and one idempotency key per opened dialog makes sending again safe.
 */
import { useEffect, useRef, useState, type FormEvent } from "react";
import { newIdempotencyKey, problemOf } from "../api/api.ts";
import { serverNow, useNow, useZone } from "../app/clock.ts";
import { refusalInWords } from "../features/rollouts/control-words.ts";
import { queries } from "../api/live.ts";
import { clock, span } from "../format/time.ts";
import type { Action } from "./actions.tsx";
import { Copy } from "./copy.tsx";
import css from "../features/rollouts/control-dialog.module.css";

const MOST_CHARS = 500;
type Props = { action: Action; off: string | null; say: (text: string) => void; close: () => void };

export function ActionDialog({ action, off, say, close }: Props) {
  const dialog = useRef<HTMLDialogElement>(null);
  const form = useRef<HTMLFormElement>(null);
  const [command, setCommand] = useState("");
  const sending = useSending({ action, say, shut: () => dialog.current?.close(), close });
  useEffect(() => {
    dialog.current?.showModal();
    dialog.current?.querySelector<HTMLElement>(FIRST[action.isGrave === true ? "cancel" : "field"])?.focus();
  }, [action.isGrave]);
  const isOff = off !== null || sending.since !== undefined;
  const { verb, title, effect, wayBack, reason, fields } = action;
  const follow = (): void => {
    if (form.current !== null && action.command !== undefined) setCommand(action.command(new FormData(form.current)));
  };
  useEffect(follow, []); // oxlint-disable-line react/exhaustive-deps -- of the fields as they stand first
  const submit = (event: FormEvent<HTMLFormElement>): void => {
    event.preventDefault();
    if (isOff) return;
    const values = new FormData(event.currentTarget);
    if (reason === "required" && textOf(values, "reason") === "") return sending.note(`${verb} needs a reason.`);
    void sending.send(values);
  };
  return (
    <dialog ref={dialog} className={css.dialog} aria-labelledby="action-title" onClose={sending.closed}>
      <form ref={form} onSubmit={submit} onInput={follow}>
        <h2 id="action-title">{title}</h2>
        <p className={css.effect}>
          {effect}. <span className="muted">{wayBack}</span>
        </p>
        {off !== null && <p className={css.answer}>Not possible now: {off}.</p>}
        {fields}
        {reason !== "none" && <Reason isRequired={reason === "required"} />}
        <p id="action-answer" className={css.answer} role="status">
          <Waiting since={sending.since} /> {sending.said}
        </p>
        <div className={css.buttons}>
          {action.command === undefined ? <span /> : <Copy what="as myrctl" text={command} />}
          <button type="button" data-cancel onClick={() => dialog.current?.close()}>
            Cancel
          </button>
          <button type="submit" className="primary" aria-disabled={isOff}>
            {sending.again ? "Send again" : verb}
          </button>
        </div>
      </form>
    </dialog>
  );
}
const FIRST = { cancel: "[data-cancel]", field: "input, select, textarea, [data-cancel]" } as const;

/** Text of a field, without spaces around it; empty without that field. */
export function textOf(form: FormData, name: string): string {
  const value = form.get(name);
  return typeof value === "string" ? value.trim() : "";
}
/** `{ reason }` when there is one: the API takes no empty ones. */
export const reasonOf = (form: FormData): { reason?: string } => {
  const reason = textOf(form, "reason");
  return reason === "" ? {} : { reason };
};
/** For a shell. */
export const quoted = (text: string): string => `'${text.replaceAll("'", `'\\''`)}'`;
export const reasonFlag = (form: FormData): string => {
  const reason = textOf(form, "reason");
  return reason === "" ? "" : ` --reason ${quoted(reason)}`;
};

const Reason = ({ isRequired }: { isRequired: boolean }) => (
  <label>
    <span>
      Reason <span className="muted">({isRequired ? "required" : "optional"})</span>
    </span>
    <textarea
      name="reason"
      rows={3}
      maxLength={MOST_CHARS}
      aria-required={isRequired}
      aria-describedby="action-answer"
    />
  </label>
);

function Waiting({ since }: { since: number | undefined }) {
  const now = useNow();
  return since === undefined ? null : `Waiting for the answer (${span(Math.max(0, now - since))})`;
}

type Sending = { action: Action; say: (text: string) => void; shut: () => void; close: () => void };

function useSending({ action, say, shut, close }: Sending) {
  const zone = useZone();
  const [idempotencyKey] = useState(newIdempotencyKey);
  const [since, setSince] = useState<number>();
  const [said, note] = useState("");
  const [again, setAgain] = useState(false);
  const open = useRef(true);
  const unanswered = useRef(false);
  const send = async (form: FormData): Promise<void> => {
    setSince(serverNow());
    unanswered.current = true;
    note("");
    try {
      const answer = await action.send(form, idempotencyKey);
      unanswered.current = false;
      say(`${clock(serverNow(), zone)}: ${answer}`);
      for (const queryKey of action.old ?? []) void queries.invalidateQueries({ queryKey });
      if (open.current) shut();
    } catch (error) {
      unanswered.current = false;
      const refusal = refusalInWords(action.verb, problemOf(error));
      setAgain(refusal.again);
      note(refusal.text);
      if (!open.current) say(`${action.verb} ${clock(serverNow(), zone)}: ${refusal.text}`);
    } finally {
      setSince(undefined);
    }
  };
  const closed = (): void => {
    open.current = false;
    if (unanswered.current) say(`${action.verb} sent ${clock(since ?? serverNow(), zone)}, no answer yet`);
    close();
  };
  return { since, said, again, note, send, closed };
}
