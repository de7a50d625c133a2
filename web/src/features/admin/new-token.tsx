/** A new token, shown this once: until somebody says that it is stored, and nowhere else. Leaving the page asks first. */
import { useEffect, useRef } from "react";
import { useBlocker } from "react-router";
import type { MadeToken } from "./token-actions.tsx";
import { Copy } from "../../ui/copy.tsx";
import css from "./tokens.module.css";

type Props = { made: MadeToken; stored: () => void };

export function NewTokenBox({ made: { kind, name, token }, stored }: Props) {
  const heading = useRef<HTMLHeadingElement>(null);
  const blocker = useBlocker(({ nextLocation }) => !nextLocation.pathname.startsWith("/tokens"));
  useEffect(() => heading.current?.focus(), [token]);
  useEffect(() => {
    const ask = (event: BeforeUnloadEvent): void => event.preventDefault();
    addEventListener("beforeunload", ask);
    return () => removeEventListener("beforeunload", ask);
  }, []);
  return (
    <section aria-labelledby="made-title" className={css.made} data-tone="act">
      <h2 id="made-title" ref={heading} tabIndex={-1}>
        New {kind} {name}
      </h2>
      <p>It is shown this once: the server keeps no copy that anybody can read.</p>
      <p>
        <code className={css.secret}>{token}</code>
      </p>
      <div className={css.acts}>
        <Copy what="token" text={token} />
        <button type="button" className="primary" onClick={stored}>
          I have stored it
        </button>
      </div>
      {blocker.state === "blocked" && (
        <p role="alert" className={css.acts}>
          <span>You were about to leave. The token is lost then, and only a new one helps.</span>
          <button type="button" onClick={() => blocker.reset()}>
            Stay
          </button>
          <button type="button" onClick={() => blocker.proceed()}>
            Leave without it
          </button>
        </p>
      )}
    </section>
  );
}
