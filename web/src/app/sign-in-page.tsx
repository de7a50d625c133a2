/** Sign-in where the page would be: the address stays, so that a person comes to what was asked for. */
import { useQuery } from "@tanstack/react-query";
import { useEffect, useState, type FormEvent } from "react";
import { problemOf, signIn } from "../api/api.ts";
import { queries } from "../api/live.ts";
import { readSignInWays } from "../api/reads.ts";
import css from "./sign-in-page.module.css";

/** A server that does not say how people sign in takes API tokens. */
function Provider() {
  const ways = useQuery(readSignInWays);
  const url = ways.data?.oidc?.url;
  if (url === undefined || !url.startsWith("/")) return null;
  const back = encodeURIComponent(location.pathname + location.search);
  return (
    <p>
      <a className={css.provider} href={`${url}?return=${back}`}>
        Sign in with your organisation
      </a>
    </p>
  );
}

export function SignIn() {
  const [token, setToken] = useState("");
  const [said, setSaid] = useState("");
  const [busy, setBusy] = useState(false);
  useEffect(() => {
    document.title = "Sign in · Myriarch";
  }, []);
  const send = async (event: FormEvent): Promise<void> => {
    event.preventDefault();
    setSaid("");
    setBusy(true);
    try {
      await signIn(token.trim());
      await queries.resetQueries();
    } catch (error) {
      const { status, message, code } = problemOf(error);
      setSaid(
        status === 401
          ? "The server does not know this token, or it was revoked or has expired."
          : `Not signed in: ${message} (${code}).`,
      );
    } finally {
      setBusy(false);
    }
  };
  return (
    <main className={css.card}>
      <h1>Sign in to Myriarch</h1>
      <Provider />
      <p className="muted">
        Paste an API token, or open the one-time link that the server printed when it started in development mode.
      </p>
      <form onSubmit={(event) => void send(event)}>
        <label>
          API token
          <input
            name="token"
            type="password"
            autoComplete="off"
            spellCheck={false}
            required
            value={token}
            onChange={({ target }) => setToken(target.value)}
            aria-describedby="sign-in-said"
          />
        </label>
        <button type="submit" className="primary" aria-disabled={busy}>
          Sign in
        </button>
        <p id="sign-in-said" className={css.said} role="alert">
          {said}
        </p>
      </form>
    </main>
  );
}
