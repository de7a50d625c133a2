/** Rolls back a fleet's newest change, or returns the fleet to an earlier rollout. */
import { useInfiniteQuery, useQuery } from "@tanstack/react-query";
import { useState } from "react";
import { sendChange } from "../../api/api.ts";
import type { ControlAnswer } from "../../api/api-types.ts";
import { useIsLive, useMe } from "../../app/me.ts";
import { upperFirst } from "../../format/labels.ts";
import { ActionDialog, reasonFlag, reasonOf, textOf, type Action } from "../../ui/action-dialog.tsx";
import { disabledReasonOf, Trigger } from "../../ui/actions.tsx";
import { LoadError } from "../../ui/read.tsx";
import { answerText, ROLLBACK_EFFECT, UNDO_HINTS } from "../rollouts/controls/control-text.ts";
import { RollbackPreview } from "../rollouts/controls/rollback-preview.tsx";
import { readRollbackPreview, readRolloutList } from "../rollouts/reads-rollout.ts";
import { nameOf } from "../rollouts/rollout-name.ts";
import { fleetPath } from "./fleet-links.ts";
import css from "../../ui/styles/actions.module.css";

const CALL = "POST /fleets/{name}/rollback";

export function FleetRollback({ fleet }: { fleet: string }) {
  const disabledReason = disabledReasonOf({ call: CALL, fleet }, useMe(), useIsLive());
  const [isOpen, setIsOpen] = useState(false);
  const [result, setResult] = useState("");
  return (
    <span className={css.single}>
      <span role="status" className={css.result}>
        {result}
      </span>
      <Trigger
        verb="Roll back"
        className={undefined}
        disabledReason={disabledReason}
        hidesReason
        onClick={() => setIsOpen(true)}
      />
      {isOpen && (
        <RollbackDialog
          fleet={fleet}
          disabledReason={disabledReason}
          onResult={setResult}
          onClose={() => setIsOpen(false)}
        />
      )}
    </span>
  );
}

type DialogProps = {
  fleet: string;
  disabledReason: string | null;
  onResult: (text: string) => void;
  onClose: () => void;
};

function RollbackDialog({ fleet, disabledReason, onResult, onClose }: DialogProps) {
  const [to, setTo] = useState("");
  const path = `${fleetPath(fleet)}/rollback`;
  const previewPath = to === "" ? path : `${path}?to=${to}`;
  const { data: preview, refetch } = useQuery(readRollbackPreview(previewPath));
  const send: Action["send"] = async (form, key) => {
    const body = { ...reasonOf(form), ...(to !== "" && { to: Number(to) }), rollout: preview?.rollout ?? undefined };
    // The idempotency key includes the rollback target, because another target is a different request.
    const answer = await sendChange<ControlAnswer>("POST", path, body, `${key}-${to}`).catch((error: unknown) => {
      // A newer rollout may have started since the preview.
      void refetch();
      throw error;
    });
    return `Roll back: ${answerText(answer.pending === true ? 202 : 200, answer)}`;
  };
  const action: Action = {
    name: "rollback",
    verb: "Roll back",
    title: `Roll back fleet ${fleet}`,
    effect: ROLLBACK_EFFECT,
    undoHint: UNDO_HINTS.rollback,
    call: CALL,
    reason: "required",
    danger: true,
    fields: (
      <>
        <Destination fleet={fleet} onChange={setTo} />
        <RollbackPreview path={previewPath} />
      </>
    ),
    command: (form) =>
      `myrctl rollback ${fleet}${textOf(form, "to") && ` --to ${textOf(form, "to")}`}${reasonFlag(form)}`,
    send,
  };
  const refusal = preview?.allowed === false ? `${upperFirst(preview.reason ?? "")}.` : null;
  return (
    <ActionDialog action={action} disabledReason={disabledReason ?? refusal} onResult={onResult} onClose={onClose} />
  );
}

function Destination({ fleet, onChange }: { fleet: string; onChange: (to: string) => void }) {
  const { data, error, refetch } = useInfiniteQuery(readRolloutList({ fleet, states: ["succeeded"], kind: "change" }));
  return (
    <>
      <label>
        <span>Return to</span>
        <select name="to" onChange={({ target }) => onChange(target.value)}>
          <option value="">The state before the newest change</option>
          {data?.pages[0]?.items.map((it) => (
            <option key={it.n} value={it.n}>
              The result of {nameOf(it)}: {it.version ?? "configuration"} at {it.commit.slice(0, 7)}
            </option>
          ))}
          <option value="0">The state before the first rollout</option>
        </select>
      </label>
      {error !== null && <LoadError error={error} what="earlier rollouts" retry={() => void refetch()} />}
    </>
  );
}
