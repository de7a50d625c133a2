/** The first step of adding a host: the fleet, the distribution and the token's name and labels. */
import { useQuery } from "@tanstack/react-query";
import { useState, type FormEvent } from "react";
import { newIdempotencyKey, problemOf, sendChange } from "../../api/api.ts";
import { failureText } from "../../api/failure-text.ts";
import { queries } from "../../api/live.ts";
import { readFleets } from "../../api/reads.ts";
import { serverNow } from "../../app/clock.ts";
import { textOf } from "../../ui/action-dialog.tsx";
import { DialogButtons } from "../../ui/dialog.tsx";
import { LoadError, Read } from "../../ui/read.tsx";
import dialog from "../../ui/styles/dialog.module.css";
import { DistributionSelect } from "./distribution-select.tsx";
import { readSelector, readSnippet, type CreatedToken, type Selector, type Snippet } from "./enroll-queries.ts";
import { DEFAULT_DISTRIBUTION, defaultTokenName, labelLines, parseLabels, TOKEN_NAME_FIELD } from "./enroll-text.ts";

export type Enrollment = { fleet: string; created: CreatedToken; enroll: Snippet["enroll"] };
/** `answer` resolves with undefined if the request fails. */
type Props = { initialFleet: string; onSent: (answer: Promise<Enrollment | undefined>) => void; onCancel: () => void };

export function TokenForm({ initialFleet, onSent, onCancel }: Props) {
  const [fleet, setFleet] = useState(initialFleet);
  const [chosen, setChosen] = useState<string>();
  const [openedAt] = useState(serverNow);
  const fleets = useQuery(readFleets);
  const selector = useQuery(readSelector(fleet));
  const desired = fleets.data?.items.find(({ name }) => name === fleet)?.wants?.distribution;
  const distribution = chosen ?? desired ?? DEFAULT_DISTRIBUTION;
  const snippet = useQuery(readSnippet(distribution));
  const request = useCreateToken();
  // No token is created before its labels and its command are known.
  const isFleetRead = fleet === "" || (fleets.data !== undefined && selector.data !== undefined);
  const enroll = isFleetRead && !request.isSending ? snippet.data?.enroll : undefined;
  const submit = (event: FormEvent<HTMLFormElement>): void => {
    event.preventDefault();
    const form = new FormData(event.currentTarget);
    const bodyOf = (): object => ({ name: textOf(form, "name"), labels: parseLabels(textOf(form, "labels")) });
    if (enroll !== undefined) onSent(request.send(bodyOf).then((created) => created && { fleet, created, enroll }));
  };
  const chooseFleet = (name: string): void => {
    setFleet(name);
    setChosen(undefined);
  };
  return (
    <form onSubmit={submit}>
      <p>Create an enrollment token, then run one command on the host. The same token can enroll more hosts.</p>
      <FleetSelect value={fleet} onChange={chooseFleet} />
      <DistributionSelect value={distribution} onChange={setChosen} />
      {snippet.error !== null && (
        <LoadError error={snippet.error} what="enrollment command" retry={() => void snippet.refetch()} />
      )}
      <label>
        Token name
        <input key={fleet} {...TOKEN_NAME_FIELD} defaultValue={defaultTokenName(fleet, openedAt)} required />
      </label>
      {fleet === "" ? (
        <LabelsField selector={{}} />
      ) : (
        <Read query={selector} what="fleet's selector">
          {(data) => <LabelsField key={fleet} selector={data} />}
        </Read>
      )}
      <p className={dialog.answer} role="status">
        {request.error}
      </p>
      <DialogButtons>
        <button type="button" onClick={onCancel}>
          Cancel
        </button>
        <button type="submit" className="primary" aria-disabled={enroll === undefined}>
          Create token
        </button>
      </DialogButtons>
    </form>
  );
}

function FleetSelect({ value, onChange }: { value: string; onChange: (fleet: string) => void }) {
  const query = useQuery(readFleets);
  return (
    <Read query={query} what="fleets">
      {({ items }) =>
        items.length > 0 && (
          <label>
            Fleet
            <select value={value} onChange={({ target }) => onChange(target.value)}>
              <option value="">Any fleet that selects the host and has no team</option>
              {items.map(({ name, source }) => source !== null && <option key={name}>{name}</option>)}
            </select>
          </label>
        )
      }
    </Read>
  );
}

const LabelsField = ({ selector: { matchLabels = {}, matchExpressions = [] } }: { selector: Selector }) => (
  <label>
    Labels
    <textarea name="labels" rows={3} spellCheck={false} defaultValue={labelLines(matchLabels).join("\n")} />
    <span className="muted small">
      One key=value per line. Fleets select hosts by these labels, which override what a host reports.
      {matchExpressions.length > 0 && " The host must also satisfy this fleet's matchExpressions."}
    </span>
  </label>
);

/** Not a TanStack mutation, because the mutation cache would keep the token. */
export function useCreateToken() {
  const [idempotencyKey, setIdempotencyKey] = useState(newIdempotencyKey);
  const [isSending, setIsSending] = useState(false);
  const [error, setError] = useState("");
  const send = async (bodyOf: () => object): Promise<CreatedToken | undefined> => {
    setIsSending(true);
    setError("");
    try {
      const created = await sendChange<CreatedToken>("POST", "/tokens/enrollment", bodyOf(), idempotencyKey);
      void queries.invalidateQueries({ queryKey: ["tokens"] });
      return created;
    } catch (thrown) {
      const failure = failureText("Creating the token", problemOf(thrown));
      // The user will correct the form, which makes it a new request that needs a new key.
      if (!failure.canRetry) setIdempotencyKey(newIdempotencyKey());
      setError(failure.text);
      return undefined;
    } finally {
      setIsSending(false);
    }
  };
  return { send, isSending, error };
}
