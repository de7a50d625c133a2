/**
 * The first step of watching a collector: how it is configured, and the existing configuration that the snippet must
 * preserve.
 */
import { useState, type FormEvent } from "react";
import type { z } from "zod";
import type { watchSnippetResponse } from "../../../../src/domain/api-schemas/watch-snippet.ts";
import type { SnippetTarget } from "../../../../src/domain/watch/snippet-base.ts";
import { newIdempotencyKey, problemOf, sendChange } from "../../api/api.ts";
import { failureText } from "../../api/failure-text.ts";
import { serverNow } from "../../app/clock.ts";
import { textOf } from "../../ui/action-dialog.tsx";
import { DialogButtons } from "../../ui/dialog.tsx";
import dialog from "../../ui/styles/dialog.module.css";
import type { CreatedToken } from "./enroll-queries.ts";
import { defaultTokenName, TOKEN_NAME_FIELD } from "./enroll-text.ts";
import { useCreateToken } from "./token-form.tsx";

export type Watching = { created: CreatedToken; snippet: z.output<typeof watchSnippetResponse> };
/** `answer` resolves with undefined if a request fails. */
type Props = { onSent: (answer: Promise<Watching | undefined>) => void; onCancel: () => void };

const TARGETS: Record<SnippetTarget, { label: string; field: string }> = {
  file: { label: "A configuration file", field: "Your configuration" },
  helm: { label: "The opentelemetry-collector Helm chart", field: "Your values" },
  operator: { label: "An OpenTelemetryCollector resource", field: "Your resource" },
};

export function WatchForm({ onSent, onCancel }: Props) {
  const [target, setTarget] = useState<SnippetTarget>("file");
  const [openedAt] = useState(serverNow);
  const request = useCreateWatching();
  const submit = (event: FormEvent<HTMLFormElement>): void => {
    event.preventDefault();
    if (!request.isSending) onSent(request.send(target, new FormData(event.currentTarget)));
  };
  return (
    <form onSubmit={submit}>
      <p>Add a few lines to the collector's configuration, and restart it. Myriarch lists it, and cannot change it.</p>
      <label>
        Configured with
        <select value={target} onChange={(event) => setTarget(event.target.value as SnippetTarget)}>
          {Object.entries(TARGETS).map(([value, { label }]) => (
            <option key={value} value={value}>
              {label}
            </option>
          ))}
        </select>
      </label>
      <label>
        {TARGETS[target].field}
        {target === "file" && " (recommended)"}
        <textarea name="config" rows={4} required={target !== "file"} spellCheck={false} autoComplete="off" />
        <span className="muted small">
          Paste it, so that the snippet keeps your extensions and variables. The server does not store it.
        </span>
      </label>
      <label>
        Collector version (recommended)
        <input name="collectorVersion" maxLength={200} spellCheck={false} autoComplete="off" />
        <span className="muted small">
          The output of <code>otelcol-contrib --version</code> on your oldest host.
          {target !== "file" && " Not needed if you paste an upstream image with its tag."}
        </span>
      </label>
      <label className="check">
        <input type="checkbox" name="exact" defaultChecked />
        Use the exact report if the collector supports it. An import needs it. Secrets that are written into the
        configuration can then leave the host.
      </label>
      <label>
        Token name
        <input {...TOKEN_NAME_FIELD} defaultValue={defaultTokenName("watch", openedAt)} required />
      </label>
      <p className={dialog.answer} role="status">
        {request.error}
      </p>
      <DialogButtons>
        <button type="button" onClick={onCancel}>
          Cancel
        </button>
        <button type="submit" className="primary" aria-disabled={request.isSending}>
          Create token
        </button>
      </DialogButtons>
    </form>
  );
}

/** Asks for the snippet first, so that refused input leaves no unused token. */
function useCreateWatching() {
  const token = useCreateToken();
  const [isSending, setIsSending] = useState(false);
  const [error, setError] = useState("");
  const send = async (target: SnippetTarget, form: FormData): Promise<Watching | undefined> => {
    setIsSending(true);
    setError("");
    try {
      const body = {
        for: target,
        config: form.get("config"),
        collectorVersion: form.get("collectorVersion"),
        ...(!form.has("exact") && { rawConfig: false }),
      };
      const path = "/tokens/enrollment/watch-snippet";
      const snippet = await sendChange<Watching["snippet"]>("POST", path, body, newIdempotencyKey());
      const created = await token.send(() => ({ name: textOf(form, "name"), watchOnly: true }));
      return created && { created, snippet };
    } catch (thrown) {
      setError(failureText("Creating the snippet", problemOf(thrown)).text);
      return undefined;
    } finally {
      setIsSending(false);
    }
  };
  return { send, isSending, error: error || token.error };
}
