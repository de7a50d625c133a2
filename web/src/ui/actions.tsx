/** The actions on an object. Each opens a confirmation dialog, or says why it is not available. */
import { useId, useState } from "react";
import type { Me } from "../api/api-types.ts";
import { useIsLive, useMe } from "../app/me.ts";
import { ActionDialog, type Action } from "./action-dialog.tsx";
import { Menu } from "./menu.tsx";
import css from "./styles/actions.module.css";
import { refusalOf } from "../app/permissions.ts";

export function disabledReasonOf(
  { call, fleet, disabledReason = null }: Pick<Action, "call" | "fleet" | "disabledReason">,
  me: Me,
  isLive: boolean,
): string | null {
  if (!isLive) return "The server is unreachable.";
  return refusalOf(me, call, fleet) ?? disabledReason;
}

type ActionsProps = { label: string; actions: readonly Action[]; primary?: string | undefined };

/** The action named `primary` is a button, and the others are in a menu. A single action is always a button. */
export function Actions({ label, actions, primary }: ActionsProps) {
  const me = useMe();
  const isLive = useIsLive();
  const [openName, setOpenName] = useState<string>();
  const [result, setResult] = useState("");
  const open = actions.find(({ name }) => name === openName);
  const main = actions.length === 1 ? actions[0] : actions.find(({ name }) => name === primary);
  const items = actions
    .filter((action) => action !== main)
    .map((action) => ({
      label: action.verb,
      danger: action.danger,
      disabledReason: disabledReasonOf(action, me, isLive),
      onSelect: () => setOpenName(action.name),
    }));
  return (
    <section aria-label={label} className={css.actions}>
      {main !== undefined && (
        <Trigger
          verb={main.verb}
          className={main.name === primary ? "primary" : undefined}
          disabledReason={disabledReasonOf(main, me, isLive)}
          onClick={() => setOpenName(main.name)}
        />
      )}
      <Menu label={main === undefined ? "Actions" : "More actions"} items={items} />
      <span role="status" className={css.result} data-testid="answer">
        {result}
      </span>
      {open !== undefined && (
        <ActionDialog
          key={open.name}
          action={open}
          disabledReason={disabledReasonOf(open, me, isLive)}
          onResult={setResult}
          onClose={() => setOpenName(undefined)}
        />
      )}
    </section>
  );
}

type ButtonProps = {
  action: Action;
  quiet?: boolean;
  primary?: boolean;
  /** Keeps the result and the disabled reason out of the layout. Screen readers still get both. */
  bare?: boolean;
};

/** One action, for a table row, a callout or a card's heading. */
export function ActionButton({ action, quiet = false, primary = false, bare = false }: ButtonProps) {
  const disabledReason = disabledReasonOf(action, useMe(), useIsLive());
  const [isOpen, setIsOpen] = useState(false);
  const [result, setResult] = useState("");
  return (
    <span className={css.single}>
      <Trigger
        verb={action.verb}
        className={primary ? "primary" : quiet ? "quiet" : undefined}
        disabledReason={disabledReason}
        hidesReason={bare}
        onClick={() => setIsOpen(true)}
      />
      {result !== "" && (
        <span role="status" className={bare ? "visually-hidden" : css.result} data-testid="answer">
          {result}
        </span>
      )}
      {isOpen && (
        <ActionDialog
          action={action}
          disabledReason={disabledReason}
          onResult={setResult}
          onClose={() => setIsOpen(false)}
        />
      )}
    </span>
  );
}

type TriggerProps = {
  verb: string;
  className: string | undefined;
  disabledReason: string | null;
  hidesReason?: boolean;
  onClick: () => void;
};

export function Trigger({ verb, className, disabledReason, hidesReason = false, onClick }: TriggerProps) {
  const reasonId = `why-${useId()}`;
  const isDisabled = disabledReason !== null;
  return (
    <>
      <button
        type="button"
        className={className}
        title={hidesReason && isDisabled ? disabledReason : undefined}
        aria-disabled={isDisabled}
        aria-describedby={isDisabled ? reasonId : undefined}
        onClick={isDisabled ? undefined : onClick}
      >
        {verb}
      </button>
      {isDisabled && (
        <span id={reasonId} className={hidesReason ? "visually-hidden" : css.reason}>
          {disabledReason}
        </span>
      )}
    </>
  );
}
