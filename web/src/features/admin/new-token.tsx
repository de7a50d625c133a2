/** Shows a new token until the user confirms that it is saved. Leaving the page before that asks for confirmation. */
import { useEffect, useRef } from "react";
import { useBlocker } from "react-router";
import type { NewToken } from "./token-actions.tsx";
import { CopyBlock } from "../enroll/copy-block.tsx";
import css from "./tokens.module.css";

type Props = { created: NewToken; onSaved: () => void };

export function NewTokenBox({ created: { kind, name, token, owner }, onSaved }: Props) {
  const heading = useRef<HTMLHeadingElement>(null);
  const blocker = useBlocker(({ nextLocation }) => !nextLocation.pathname.startsWith("/tokens"));
  useEffect(() => heading.current?.focus(), [token]);
  useEffect(() => {
    const ask = (event: BeforeUnloadEvent): void => event.preventDefault();
    addEventListener("beforeunload", ask);
    return () => removeEventListener("beforeunload", ask);
  }, []);
  return (
    <section aria-labelledby="new-token-title" className={css.newToken} data-tone="act">
      <h2 id="new-token-title" ref={heading} tabIndex={-1}>
        New {kind} {name}
      </h2>
      <p>Copy the token now. It cannot be shown again.</p>
      {owner !== undefined && (
        <p>
          It counts as {owner} in the audit log and in two-person approvals. For another person, create a token with
          that owner.
        </p>
      )}
      <CopyBlock label="token" text={token} />
      <div className={css.buttons}>
        <button type="button" onClick={onSaved}>
          I have saved it
        </button>
      </div>
      {blocker.state === "blocked" && (
        <p role="alert" className={css.buttons}>
          <strong>If you leave this page, the token is lost.</strong>
          <button type="button" onClick={() => blocker.reset()}>
            Stay
          </button>
          <button type="button" onClick={() => blocker.proceed()}>
            Leave anyway
          </button>
        </p>
      )}
    </section>
  );
}
