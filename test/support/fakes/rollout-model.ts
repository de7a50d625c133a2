/**
 * A small reference model that shares no code with the engine. It predicts the response to each control from earlier
 * controls, wave ends and host reports.
 */
export const CONTROLS = ["pause", "resume", "abort", "approve", "retry", "rollback"] as const;
export type Control = (typeof CONTROLS)[number];
export type Expected = "apply" | "nothing" | "refuse";

export type Seen = {
  state: string;
  /** The names of the active holds. */
  holds: readonly string[];
  ending: string | null;
  /** A wave waits for an approval. */
  waits: boolean;
  updated: number;
  unsuccessful: number;
  /** Hosts that are rolling back. */
  returning: number;
};

/** Extracts the model's view from the rows. */
export const seenOf = (rows: {
  state: string;
  holds: object;
  ending: string | null;
  approvals: Readonly<Record<string, readonly unknown[]>>;
  waves: readonly { k: number; state: string }[];
  hosts: readonly { phase: string; direction: string }[];
}): Seen => ({
  state: rows.state,
  holds: Object.keys(rows.holds),
  ending: rows.ending,
  waits: rows.waves.some(({ k, state }) => state === "waiting_approval" && (rows.approvals[k] ?? []).length === 0),
  updated: rows.hosts.filter(
    ({ phase, direction }) =>
      phase === "offered" || phase === "failed" || (phase === "succeeded" && direction === "forward"),
  ).length,
  unsuccessful: rows.hosts.filter(
    ({ phase, direction }) =>
      phase === "failed" || phase === "cancelled" || (phase === "succeeded" && direction === "back"),
  ).length,
  returning: rows.hosts.filter(({ phase, direction }) => phase === "offered" && direction === "back").length,
});
const FINAL = ["succeeded", "failed", "aborted", "rolled_back", "superseded"];
export const isFinal = (state: string): boolean => FINAL.includes(state);

/** Predicts whether the engine applies, ignores or refuses a control in the given state. */
export function expected(control: Control, at: Seen, hasReason: boolean): Expected {
  if (isFinal(at.state)) {
    // Every retry of these sequences has `reapply`.
    if (control === "retry" && at.ending === "rollback" && !hasReason) return "refuse";
    if (control === "retry")
      return (at.unsuccessful > 0 || at.state !== "succeeded") && at.returning === 0 ? "apply" : "refuse";
    if (control === "rollback") return at.state === "succeeded" || at.updated > 0 ? "apply" : "refuse";
    return "refuse";
  }
  const held = at.holds.length > 0;
  switch (control) {
    case "pause":
      return at.holds.includes("operator") ? "nothing" : "apply";
    case "resume":
      if (!held) return "nothing";
      return at.holds.includes("threshold") && !hasReason ? "refuse" : "apply";
    case "abort":
      return at.ending === "abort" ? "nothing" : "apply";
    case "approve":
      return at.ending === null && at.waits ? "apply" : "refuse";
    case "retry":
      if (at.ending !== null) return "refuse";
      return at.unsuccessful > 0 ? "apply" : "nothing";
    case "rollback":
    default:
      if (at.ending === "rollback") return "nothing";
      return at.updated > 0 ? "apply" : "refuse";
  }
}

/** The postconditions of an applied control. */
export function mustHold(control: Control, before: Seen, after: Seen): string | undefined {
  const wrong = (is: boolean, what: string): string | undefined => (is ? undefined : `${control}: ${what}`);
  switch (control) {
    case "pause":
      return wrong(after.holds.includes("operator") && !isFinal(after.state), "the hold of the operator stands");
    case "resume":
      return wrong(after.holds.length === 0, "no hold is left");
    case "abort":
      return wrong(after.state === "aborted", "it has ended as aborted");
    case "approve":
      return wrong(
        after.state !== "waiting_approval" || before.state === "waiting_approval",
        "nothing else begins to wait",
      );
    case "retry":
      return wrong(after.ending === null && (!isFinal(after.state) || before.unsuccessful === 0), "it runs again");
    case "rollback":
    default:
      return wrong(
        after.ending === "rollback" && ["rolling_back", "rolled_back"].includes(after.state),
        "it goes back",
      );
  }
}
