/**
 * What stands where data will be, is old, or could not be read: a part that fails leaves the others alone, old data stays
 * with its time, and "not loaded" never looks like "none".
 */
import type { UseQueryResult } from "@tanstack/react-query";
import { useEffect, useState, type ReactNode } from "react";
import { problemOf } from "../api/api.ts";
import { toServer, useNow, useZone } from "../app/clock.ts";
import { live } from "../api/live.ts";
import { useStore } from "../app/store.ts";
import { clock } from "../format/time.ts";
import { Copy } from "./copy.tsx";
import css from "./read.module.css";

type Query<T> = Pick<UseQueryResult<T>, "data" | "error" | "refetch" | "dataUpdatedAt">;

/** Shows `children` of the data. `what` names it in sentences: "The targets could not be read". */
export function Read<T>({
  query,
  what,
  children,
}: {
  query: Query<T>;
  what: string;
  children: (data: T) => ReactNode;
}) {
  const retry = (): void => void query.refetch();
  return (
    <>
      {query.error !== null && (
        <CouldNotRead error={query.error} what={what} retry={retry} old={query.data !== undefined} />
      )}
      {query.data !== undefined ? children(query.data) : query.error === null && <Loading what={what} retry={retry} />}
    </>
  );
}

/** The moment of the data, where it may not be the present: while not live, or where `always` says so. */
export function AsOf({
  query,
  always = false,
}: {
  query: Pick<Query<unknown>, "dataUpdatedAt" | "data">;
  always?: boolean;
}) {
  const zone = useZone();
  const state = useStore(live);
  if (query.data === undefined || (state.is !== "lost" && !always)) return null;
  return (
    <span className={css.asOf} data-testid="as-of">
      as of {clock(toServer(query.dataUpdatedAt), zone)}
    </span>
  );
}

function Loading({ what, retry }: { what: string; retry: () => void }) {
  const [waited, setWaited] = useState(0);
  useEffect(() => {
    const timers = [300, 10_000].map((ms) => setTimeout(() => setWaited(ms), ms));
    return () => timers.forEach(clearTimeout);
  }, []);
  if (waited === 0) return <p className="none">&nbsp;</p>;
  if (waited < 10_000)
    return (
      <p className="none" role="status">
        Loading {what}…
      </p>
    );
  return (
    <div className={css.note} role="status">
      <p>Still loading {what} after 10 s. The server answers slowly; nothing has been changed.</p>
      <button type="button" onClick={retry}>
        Retry
      </button>
    </div>
  );
}

/** What happened, what it means, what to do, and what to tell whoever looks for the cause. */
export function CouldNotRead({
  error,
  what,
  retry,
  old = false,
}: {
  error: Error;
  what: string;
  retry: () => void;
  old?: boolean;
}) {
  const { code, message, requestId, at } = problemOf(error);
  const zone = useZone();
  useNow();
  const when = clock(toServer(at), zone);
  const means = old ? "What is shown is older." : "Rollouts go on without this page.";
  return (
    <div className={css.note} data-tone="fail" role="alert">
      <p>
        The {what} could not be read ({code}, {when}): {message}. {means}
      </p>
      <span className={css.acts}>
        <button type="button" onClick={retry}>
          Retry
        </button>
        <Copy
          what="error"
          text={`${code} ${new Date(toServer(at)).toISOString()} request ${requestId || "none"}: ${message}`}
        />
      </span>
    </div>
  );
}
