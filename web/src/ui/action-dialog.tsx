/**
 * The confirmation dialog of an action. Nothing is shown as done before the server confirms it. Each opened dialog has one
 * idempotency key, so sending again is safe.
 */
import { useEffect, useEffectEvent, useRef, useState, type FormEvent, type ReactNode } from "react";
import { newIdempotencyKey, problemOf } from "../api/api.ts";
import { failureText } from "../api/failure-text.ts";
import { queries } from "../api/live.ts";
import { serverNow, useNow, useZone } from "../app/clock.ts";
import { clock, span } from "../format/time.ts";
import { Callout } from "./callout.tsx";
import { Copy } from "./copy.tsx";
import { Dialog, DialogButtons } from "./dialog.tsx";
import type { Key } from "../api/stream/topics.ts";

export type Action = {
  name: string;
  /** The button's label: `Revoke`. */
  verb: string;
  /** The dialog's title: `Revoke otelcol-contrib 0.162.0`. */
  title: string;
  /** The consequences, shown in the dialog. */
  effect: string;
  /** How to undo it, or that it cannot be undone. */
  undoHint: string;
  /** The API call, as `GET /me` names it: `POST /depots`. */
  call: string;
  /** The fleet that it acts on. Without one, it requires a global role. */
  fleet?: string | null | undefined;
  /** Why it is not available now, regardless of the role. */
  disabledReason?: string | null;
  reason: "required" | "optional" | "none";
  /** Hard to undo: the confirmation button is red, and the focus starts on Cancel. */
  danger?: boolean;
  /** Named form fields, shown above the reason. */
  fields?: ReactNode;
  /** The equivalent myrctl command. */
  command?: (form: FormData) => string;
  /** Resolves with a description of the result. Rejects with a `Problem`. */
  send: (form: FormData, idempotencyKey: string) => Promise<string>;
  /** Queries to refetch afterwards, because no event announces their change. */
  invalidates?: readonly Key[];
};
import css from "./styles/dialog.module.css";

const MAX_REASON_CHARS = 500;
type Props = { action: Action; disabledReason: string | null; onResult: (text: string) => void; onClose: () => void };

export function ActionDialog({ action, disabledReason, onResult, onClose }: Props) {
  const { verb, title, effect, undoHint, reason, fields, danger = false } = action;
  const form = useRef<HTMLFormElement>(null);
  const [command, setCommand] = useState("");
  const request = useRequest({ action, onResult, onClose });
  const isDisabled = disabledReason !== null || request.sentAt !== undefined;
  const updateCommand = (): void => {
    if (form.current !== null && action.command !== undefined) setCommand(action.command(new FormData(form.current)));
  };
  const onOpen = useEffectEvent(updateCommand);
  useEffect(() => onOpen(), []);
  const submit = (event: FormEvent<HTMLFormElement>): void => {
    event.preventDefault();
    if (isDisabled) return;
    const values = new FormData(event.currentTarget);
    if (reason === "required" && textOf(values, "reason") === "") return request.setError(`${verb} needs a reason.`);
    void request.send(values);
  };
  return (
    <Dialog title={title} onClose={request.dismiss}>
      <form ref={form} onSubmit={submit} onInput={updateCommand}>
        <p>
          {effect.replace(/\.?$/, ".")} <span className="muted">{undoHint}</span>
        </p>
        {disabledReason !== null && (
          <Callout tone="wait" title="Not available now">
            {disabledReason}
          </Callout>
        )}
        {fields}
        {reason !== "none" && <Reason isRequired={reason === "required"} />}
        <p id="action-answer" className={css.answer} role="status">
          {request.sentAt === undefined ? (
            request.error !== "" && <span ref={reveal}>{request.error}</span>
          ) : (
            <Waiting since={request.sentAt} />
          )}
        </p>
        <DialogButtons aside={action.command !== undefined && <Copy what="as myrctl" text={command} />}>
          <button type="button" data-autofocus={danger || (reason === "none" && !fields)} onClick={request.dismiss}>
            Cancel
          </button>
          <button type="submit" className={danger ? "danger" : "primary"} aria-disabled={isDisabled}>
            {request.canRetry ? "Send again" : verb}
          </button>
        </DialogButtons>
      </form>
    </Dialog>
  );
}

/** The trimmed text of a field, or "" if the form has no such field. */
export function textOf(form: FormData, name: string): string {
  const value = form.get(name);
  return typeof value === "string" ? value.trim() : "";
}
/** Omits an empty reason, which the API rejects. */
export const reasonOf = (form: FormData): { reason?: string } => {
  const reason = textOf(form, "reason");
  return reason === "" ? {} : { reason };
};
/** Quotes a shell argument. */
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
      rows={2}
      maxLength={MAX_REASON_CHARS}
      aria-required={isRequired}
      aria-describedby="action-answer"
    />
  </label>
);

/** Scrolls an error into view. In a long dialog the buttons stay visible, but the error above them may not. */
const reveal = (element: HTMLElement | null): void => element?.scrollIntoView({ block: "nearest" });

function Waiting({ since }: { since: number }) {
  return <span className="muted">Waiting for the server ({span(useNow() - since)})</span>;
}

/** A request outlives its dialog: if the user closes the dialog first, the outcome still reaches `onResult`. */
function useRequest({ action, onResult, onClose }: Omit<Props, "disabledReason">) {
  const zone = useZone();
  const [idempotencyKey] = useState(newIdempotencyKey);
  const [sentAt, setSentAt] = useState<number>();
  const [error, setError] = useState("");
  const [canRetry, setCanRetry] = useState(false);
  const isOpen = useRef(true);
  const report = (text: string): void => onResult(`${clock(serverNow(), zone)}: ${text}`);
  const send = async (form: FormData): Promise<void> => {
    setSentAt(serverNow());
    setError("");
    try {
      report(await action.send(form, idempotencyKey));
      for (const queryKey of action.invalidates ?? []) void queries.invalidateQueries({ queryKey });
      if (isOpen.current) onClose();
    } catch (thrown) {
      const failure = failureText(action.verb, problemOf(thrown));
      setCanRetry(failure.canRetry);
      setError(failure.text);
      if (!isOpen.current) report(failure.text);
    } finally {
      setSentAt(undefined);
    }
  };
  const dismiss = (): void => {
    isOpen.current = false;
    if (sentAt !== undefined) report(`${action.verb} sent, no response yet`);
    onClose();
  };
  return { sentAt, error, canRetry, setError, send, dismiss };
}
