/** The confirmation dialog of a control. It does not update the page itself; the event stream does. */
import { useState, type FormEvent } from "react";
import { rolloutPath } from "../../../api/api.ts";
import type { Control, ControlName, Rollout } from "../../../api/api-types.ts";
import { useNow } from "../../../app/clock.ts";
import { span } from "../../../format/time.ts";
import { Callout } from "../../../ui/callout.tsx";
import { Copy } from "../../../ui/copy.tsx";
import { Dialog, DialogButtons } from "../../../ui/dialog.tsx";
import { nameOf } from "../rollout-name.ts";
import { onDemand } from "../on-demand.tsx";
import { displayState } from "../rollout-text.ts";
import {
  asCommand,
  CONTROL_LABELS,
  fingerprint,
  isDangerous,
  ROLLBACK_EFFECT,
  UNDO_HINTS,
  waveOf,
} from "./control-text.ts";
import { RollbackPreview } from "./rollback-preview.tsx";
import { useSendControl } from "./use-send-control.ts";
import css from "../../../ui/styles/dialog.module.css";
import { AcceptLoss } from "./accept-loss.tsx";

/** Loaded on demand to keep the diff viewer out of the overview's bundle. Pause, abort and rollback do not need it. */
const ApprovalEvidence = onDemand(
  "changes and results",
  async () => (await import("./approval-evidence.tsx")).ApprovalEvidence,
);

const MAX_REASON_CHARS = 500;
/** The buttons stay in view in a long dialog, so a message that concerns them must come into view too. */
function reveal(element: HTMLElement | null): void {
  element?.scrollIntoView({ block: "nearest" });
}

type Props = { rollout: Rollout; control: Control; disabledReason: string | null; onClose: () => void };

export function ControlDialog({ rollout, control, disabledReason, onClose }: Props) {
  const { name, needsReason, needsReapply = false } = control;
  const label = CONTROL_LABELS[name];
  // An approval stays bound to the wave that waited when the dialog opened.
  const [wave] = useState(() => waveOf(rollout, name));
  const [seen, setSeen] = useState(() => fingerprint(rollout, name));
  const [reason, setReason] = useState("");
  const [isReady, setIsReady] = useState(name !== "approve");
  const [acceptLoss, setAcceptLoss] = useState<string[]>([]);
  const [reapply, setReapply] = useState(false);
  const request = useSendControl({ fleet: rollout.fleet, n: rollout.n, name, wave, acceptLoss, reapply }, onClose);
  const isSending = request.sentAt !== undefined;
  const hasChanged = name !== "pause" && !isSending && fingerprint(rollout, name) !== seen;
  const isDisabled = !isReady || isSending || hasChanged || disabledReason !== null;
  const submit = (event: FormEvent): void => {
    event.preventDefault();
    if (isDisabled) return;
    if (needsReapply && !reapply) return request.setError("Confirm that hosts get this change again.");
    if (needsReason && reason.trim() === "") return request.setError("Enter a reason.");
    void request.send(reason.trim());
  };
  const title = `${label} ${wave === undefined ? "" : `wave “${wave}” of `}${nameOf(rollout)}`;
  const command = asCommand(rollout, name, reason, wave, acceptLoss, reapply);
  const startsOnCancel = isDangerous(name) || name === "approve";
  return (
    <Dialog title={title} onClose={onClose} wide={name === "approve"}>
      <form onSubmit={submit}>
        <Consequences rollout={rollout} control={control} wave={wave} onReady={setIsReady} />
        {name === "resume" && (
          <AcceptLoss lost={rollout.services?.lost ?? []} accepted={acceptLoss} onChange={setAcceptLoss} />
        )}
        {needsReapply && <Reapply isChecked={reapply} onChange={setReapply} />}
        <Reason isRequired={needsReason} value={reason} onChange={setReason} />
        {hasChanged && <Changed rollout={rollout} onAcknowledge={() => setSeen(fingerprint(rollout, name))} />}
        {disabledReason !== null && !isSending && (
          <div ref={reveal}>
            <Callout tone="wait" title="Not available now">
              {disabledReason}
            </Callout>
          </div>
        )}
        <p id="control-answer" className={css.answer} role="status">
          {request.sentAt !== undefined && <Waiting since={request.sentAt} />}
          {request.error !== "" && <span ref={reveal}>{request.error}</span>}
        </p>
        <DialogButtons aside={<Copy what="as myrctl" text={command} />}>
          <button type="button" data-autofocus={startsOnCancel} onClick={onClose}>
            Cancel
          </button>
          <button type="submit" className={isDangerous(name) ? "danger" : "primary"} aria-disabled={isDisabled}>
            {request.canRetry ? "Send again" : label}
          </button>
        </DialogButtons>
      </form>
    </Dialog>
  );
}

/** These controls let a change past whatever stopped it, so their dialog repeats what that was. */
const OVERRIDES: readonly ControlName[] = ["resume", "retry", "promote"];

type ConsequencesProps = Pick<Props, "rollout" | "control"> & {
  wave: string | undefined;
  onReady: (isReady: true) => void;
};

function Consequences({ rollout, control, wave, onReady }: ConsequencesProps) {
  const { name, effect, needsReason } = control;
  if (name === "approve")
    return (
      <>
        <p>
          Allows this wave to start. Its hosts are chosen when it starts, so the list below can still change.{" "}
          <span className="muted">{UNDO_HINTS.approve}</span>
        </p>
        <ApprovalEvidence rollout={rollout} wave={wave} onReady={onReady} />
      </>
    );
  return (
    <>
      {OVERRIDES.includes(name) && rollout.state === "paused" && (
        <Callout tone={needsReason ? "wait" : "idle"} title="Why the rollout is paused">
          {rollout.reason}
        </Callout>
      )}
      {name === "resume" && rollout.services !== undefined && <p className="break">{rollout.services.message}</p>}
      {name === "resume" &&
        rollout.warnings?.map((text) => (
          <Callout key={text} tone="act" title="This change may drop more than intended">
            {text}
          </Callout>
        ))}
      <p>
        {name === "rollback" ? ROLLBACK_EFFECT : effect} <span className="muted">{UNDO_HINTS[name]}</span>
      </p>
      {name === "rollback" && <RollbackPreview path={`${rolloutPath(rollout.fleet, rollout.n)}/rollback`} />}
    </>
  );
}

const Reapply = ({ isChecked, onChange }: { isChecked: boolean; onChange: (isChecked: boolean) => void }) => (
  <label className="check">
    <input type="checkbox" checked={isChecked} onChange={({ target }) => onChange(target.checked)} />
    <span>Reapply the change that was rolled back</span>
  </label>
);

type ReasonProps = { isRequired: boolean; value: string; onChange: (value: string) => void };

const Reason = ({ isRequired, value, onChange }: ReasonProps) => (
  <label>
    <span>
      Reason <span className="muted">({isRequired ? "required" : "optional"})</span>
    </span>
    <textarea
      rows={2}
      maxLength={MAX_REASON_CHARS}
      value={value}
      aria-required={isRequired}
      aria-describedby="control-answer"
      onChange={({ target }) => onChange(target.value)}
    />
  </label>
);

const Changed = ({ rollout, onAcknowledge }: { rollout: Rollout; onAcknowledge: () => void }) => (
  <div ref={reveal}>
    <Callout
      tone="act"
      role="alert"
      title="The rollout changed while this dialog was open"
      actions={
        <button type="button" onClick={onAcknowledge}>
          Acknowledge
        </button>
      }
    >
      {displayState(rollout).label}: {rollout.reason}
    </Callout>
  </div>
);

function Waiting({ since }: { since: number }) {
  return (
    <span ref={reveal} className="muted">
      Waiting for the workflow ({span(useNow() - since)})
    </span>
  );
}
