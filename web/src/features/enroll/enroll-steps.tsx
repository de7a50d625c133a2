/** What to do on a host to enroll it. */
import { useEffect, useRef, useState } from "react";
import { CopyBlock } from "./copy-block.tsx";
import type { Snippet } from "./enroll-queries.ts";
import { defaultChoices, enrollCommand, type CommandChoices } from "./enroll-command.ts";
import css from "./enroll.module.css";

/** `token` is a token that was just created. Without it, the steps ask for an existing token. */
type Props = { enroll: Snippet["enroll"]; token?: { name: string; token: string }; onTokenCopied?: () => void };

export function EnrollSteps({ enroll, token, onTokenCopied }: Props) {
  const list = useRef<HTMLOListElement>(null);
  const hasToken = token !== undefined;
  useEffect(() => {
    // The button that created the token had the focus, and is gone.
    if (hasToken) list.current?.focus({ preventScroll: true });
  }, [hasToken]);
  return (
    <ol ref={list} tabIndex={-1} className={css.steps} aria-label="Steps on the host">
      <li>
        <h3>Install the packages</h3>
        <p>
          Install <code>opampsupervisor</code> and <code>myriarch-updater</code> on a Linux host with systemd.
        </p>
      </li>
      <li>
        <h3>Run this command as root</h3>
        <Command enroll={enroll} />
      </li>
      <li>
        <h3>Paste {hasToken ? "this" : "an enrollment"} token, then press Enter and Ctrl+D</h3>
        {hasToken && (
          <>
            <CopyBlock label="token" text={token.token} onCopied={onTokenCopied} />
            <p className="muted">
              Copy the token now. It cannot be shown again. It stays valid until you revoke <code>{token.name}</code> on
              the Tokens page.{onTokenCopied && " If you neither copy nor use it, closing this dialog revokes it."}
            </p>
          </>
        )}
      </li>
    </ol>
  );
}

function Command({ enroll }: Pick<Props, "enroll">) {
  const [choices, setChoices] = useState(defaultChoices(enroll));
  const checkbox = (name: keyof CommandChoices, label: string) => (
    <label className="check">
      <input
        type="checkbox"
        checked={choices[name]}
        onChange={({ target }) => setChoices({ ...choices, [name]: target.checked })}
      />
      {label}
    </label>
  );
  return (
    <>
      <CopyBlock label="command" text={enrollCommand(enroll, choices)} />
      {enroll.server.startsWith("https:") && checkbox("hasPrivateCa", "The server has a private CA")}
      {checkbox("adopts", "The host already runs the otelcol-contrib package: adopt its collector")}
      {choices.hasPrivateCa && enroll.ca === undefined && (
        <p>
          First copy the CA certificate to the host as <code>ca.pem</code>.
        </p>
      )}
      <p className="muted">
        If the configuration needs variables, such as <code>OTLP_TOKEN</code>, add <code>--env-file FILE</code>.
      </p>
      {enroll.options.includes("--public-key") && (
        <p>
          First copy the distribution's public signing key to the host as <code>cosign.pub</code>.
        </p>
      )}
      {enroll.options.includes("--issuer") && (
        <p>
          Check the signer in this command, because the host will trust it. If you run your own Sigstore, add{" "}
          <code>--trusted-root FILE</code>.
        </p>
      )}
    </>
  );
}
