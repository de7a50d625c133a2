/**
 * The "Add host" button, and the slot in the frame that shows its dialog. The button often sits in an empty state that
 * disappears when the first host connects, and the dialog must stay open then.
 */
import { Plus } from "lucide-react";
import { lazy, Suspense, useEffect, useId } from "react";
import { useIsLive, useMe } from "../../app/me.ts";
import { createStore, useStore } from "../../app/store.ts";
import { disabledReasonOf } from "../../ui/actions.tsx";
import { Dialog, DialogButtons } from "../../ui/dialog.tsx";

const AddHostDialog = lazy(() =>
  import("./add-host-dialog.tsx").then(
    (module) => ({ default: module.AddHostDialog }),
    () => ({ default: LoadFailed }),
  ),
);

const request = createStore<{ fleet: string } | null>(null);
const close = (): void => request.set(null);

export function AddHostButton({ fleet = "", primary = false }: { fleet?: string | undefined; primary?: boolean }) {
  const disabledReason = disabledReasonOf({ call: "POST /tokens/enrollment" }, useMe(), useIsLive());
  const reasonId = useId();
  const isDisabled = disabledReason !== null;
  return (
    <>
      <button
        type="button"
        className={primary ? "primary" : undefined}
        title={disabledReason ?? undefined}
        aria-disabled={isDisabled}
        aria-describedby={isDisabled ? reasonId : undefined}
        onClick={isDisabled ? undefined : () => request.set({ fleet })}
      >
        <Plus size={16} aria-hidden="true" />
        Add host
      </button>
      {isDisabled && (
        <span id={reasonId} className="visually-hidden">
          {disabledReason}
        </span>
      )}
    </>
  );
}

export function AddHostDialogSlot() {
  const open = useStore(request);
  // The frame unmounts when the session ends.
  useEffect(() => close, []);
  return <Suspense>{open !== null && <AddHostDialog fleet={open.fleet} onClose={close} />}</Suspense>;
}

/** Replaces the dialog if its code cannot be downloaded, for example after a server upgrade. */
const LoadFailed = ({ onClose }: { fleet: string; onClose: () => void }) => (
  <Dialog title="Add a host" onClose={onClose}>
    <p role="alert">Could not load this dialog. Reload the page and try again.</p>
    <DialogButtons>
      <button type="button" className="primary" onClick={() => location.reload()}>
        Reload
      </button>
    </DialogButtons>
  </Dialog>
);
