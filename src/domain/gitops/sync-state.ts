/**
 * The sync state and its transitions. The state is `ok` only when the head is applied. After an invalid or unreadable
 * revision, the previous snapshot stays applied.
 */
export type SyncState = {
  state: "never" | "ok" | "error";
  /** `invalid_revision` or `sync_failed`. Null unless the state is `error`. */
  errorCode: string | null;
  errorMessage: string | null;
  /** The head at the last fetch. */
  seenCommit: string | null;
  appliedCommit: string | null;
  /** The revision that failed validation, while it is the newest validated one. */
  rejectedCommit: string | null;
};

export type SyncEvent =
  | { kind: "fetched"; commit: string }
  | { kind: "rejected"; commit: string; errors: number }
  | { kind: "failed"; message: string }
  | { kind: "applied"; commit: string };

const OK = { state: "ok", errorCode: null, errorMessage: null, rejectedCommit: null } as const;

export function afterSync(before: SyncState, event: SyncEvent): SyncState {
  switch (event.kind) {
    case "fetched": {
      const seen = { ...before, seenCommit: event.commit };
      // The fetch error is cleared, but an earlier rejection remains. Other rules can reject the applied commit too.
      if (event.commit === before.rejectedCommit) return { ...seen, ...refused(event.commit, before.errorMessage) };
      return event.commit === before.appliedCommit ? { ...seen, ...OK } : seen;
    }
    case "rejected":
      return { ...before, ...refused(event.commit, null, event.errors), rejectedCommit: event.commit };
    case "failed":
      return { ...before, state: "error", errorCode: "sync_failed", errorMessage: event.message };
    case "applied":
    default:
      return { ...before, ...OK, seenCommit: event.commit, appliedCommit: event.commit };
  }
}

const refused = (commit: string, said: string | null, errors?: number) => ({
  state: "error" as const,
  errorCode: "invalid_revision",
  errorMessage:
    said !== null && said.startsWith(REFUSED)
      ? said
      : `${REFUSED} ${commit.slice(0, 12)} has ${count(errors)}${BEFORE_STAYS}`,
});
const REFUSED = "the revision";
const BEFORE_STAYS = "; the previous snapshot stays applied";

/** The same suffix in messages that release 0.1.0 stored. */
const OLD_BEFORE_STAYS = "; the snapshot before stays in force";

/** Strips the "previous snapshot stays applied" suffix, for callers that name the applied revision themselves. */
export const withoutKept = (errorMessage: string): string =>
  errorMessage.replace(BEFORE_STAYS, "").replace(OLD_BEFORE_STAYS, "");
const count = (errors: number | undefined): string =>
  errors === undefined ? "errors" : errors === 1 ? "1 error" : `${errors} errors`;

/** Whether a poll only confirms the stored state. The text of a lasting failure may vary. */
export function confirms(before: SyncState, event: SyncEvent): boolean {
  const after = afterSync(before, event);
  return (["errorCode", "seenCommit", "rejectedCommit"] as const).every((key) => after[key] === before[key]);
}

/** Whether a fetched head needs no validation, because it is applied or was already rejected. */
export const isSettled = (before: SyncState, commit: string): boolean =>
  commit === before.appliedCommit || commit === before.rejectedCommit;
