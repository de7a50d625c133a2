/** Creates an enrollment token, shows how to use it, and lists the hosts that connect with it. */
import { useRef, useState } from "react";
import { problemOf } from "../../api/api.ts";
import { failureText } from "../../api/failure-text.ts";
import { Dialog, DialogButtons } from "../../ui/dialog.tsx";
import { ConnectedHosts } from "./connected-hosts.tsx";
import { revokeIfUnused } from "./enroll-queries.ts";
import { EnrollSteps } from "./enroll-steps.tsx";
import { TokenForm, type Enrollment } from "./token-form.tsx";
import { WatchForm, type Watching } from "./watch-form.tsx";
import { WatchSteps } from "./watch-steps.tsx";
import css from "./enroll.module.css";

type Added = Enrollment | Watching;

export function AddHostDialog({ fleet, onClose }: { fleet: string; onClose: () => void }) {
  // The only copy of the token. It is discarded when the dialog closes.
  const [enrollment, setEnrollment] = useState<Added>();
  const [revokeError, setRevokeError] = useState<string>();
  // A promise, because the user can close the dialog before the server has answered.
  const uncopied = useRef<Promise<Added | undefined>>(undefined);
  const onSent = (answer: Promise<Added | undefined>): void => {
    uncopied.current = answer;
    void answer.then(setEnrollment);
  };
  const revokeAndClose = async (): Promise<void> => {
    const token = (await uncopied.current)?.created;
    try {
      if (token !== undefined) await revokeIfUnused(token.id);
      onClose();
    } catch (thrown) {
      setRevokeError(failureText(`Revoking ${token?.name}`, problemOf(thrown)).text);
    }
  };
  const onCopied = (): void => (uncopied.current = undefined);
  const close = (): void => void revokeAndClose();
  if (revokeError !== undefined) return <NotRevoked error={revokeError} onRetry={close} onClose={onClose} />;
  return (
    <Dialog title="Add a host" onClose={close} wide={enrollment !== undefined}>
      {enrollment === undefined ? (
        <Forms fleet={fleet} onSent={onSent} onCancel={close} />
      ) : (
        <>
          {"snippet" in enrollment ? (
            <WatchSteps {...enrollment} onCopied={onCopied} />
          ) : (
            <EnrollSteps enroll={enrollment.enroll} token={enrollment.created} onTokenCopied={onCopied} />
          )}
          <ConnectedHosts
            tokenId={enrollment.created.id}
            expectedFleet={"fleet" in enrollment ? enrollment.fleet : null}
            onLeave={onClose}
          />
          <DialogButtons>
            <button type="button" className="primary" onClick={close}>
              Done
            </button>
          </DialogButtons>
        </>
      )}
    </Dialog>
  );
}

type FormsProps = { fleet: string; onSent: (answer: Promise<Added | undefined>) => void; onCancel: () => void };

/** Defaults to watching a collector, except when opened for a fleet, because watched hosts join no fleet. */
function Forms({ fleet, ...handlers }: FormsProps) {
  const [isWatching, setIsWatching] = useState(fleet === "");
  const choice = (value: boolean, label: string) => (
    <label className="check">
      <input
        type="radio"
        name="purpose"
        data-autofocus={isWatching === value}
        checked={isWatching === value}
        onChange={() => setIsWatching(value)}
      />
      {label}
    </label>
  );
  return (
    <>
      <div role="radiogroup" aria-label="Purpose" className={css.purpose}>
        {choice(true, "Watch a collector that already runs")}
        {choice(false, "Manage a host: install, configure and update its collector")}
      </div>
      {isWatching ? <WatchForm {...handlers} /> : <TokenForm initialFleet={fleet} {...handlers} />}
    </>
  );
}

const NotRevoked = ({ error, onRetry, onClose }: { error: string; onRetry: () => void; onClose: () => void }) => (
  <Dialog title="The unused token may still be valid" onClose={onClose}>
    <p role="alert">{error}</p>
    <p>You can also revoke it on the Tokens page.</p>
    <DialogButtons>
      <button type="button" className="primary" onClick={onRetry}>
        Retry
      </button>
    </DialogButtons>
  </Dialog>
);
