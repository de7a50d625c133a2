/** Text output for one host of a rollout: phase and reason, then attempts, steps and offers. */
import type { Schemas } from "../../client/client.ts";
import { lengthText } from "../../domain/explain/explain-time.ts";
import { fields, sections, shortTime, table, type Field, type Fit } from "./print.ts";
import { nextText } from "./rollout-text.ts";

type Target = Schemas["Target"];
type Detail = Schemas["TargetDetail"];
type Step = Detail["attempts"][number]["steps"][number];

const SHORT = 12;
/** `0.161.0 → 0.162.0`, `configuration abc → def`, or both. */
function changeText({ fromVersion, toVersion, fromConfig, toConfig }: Target): string {
  const short = (hash: string | null): string => hash?.slice(0, SHORT) ?? "unmanaged";
  const parts = [
    ...(toVersion === null ? [] : [`${fromVersion ?? "no version"} → ${toVersion}`]),
    ...(toConfig === null ? [] : [`configuration ${short(fromConfig)} → ${short(toConfig)}`]),
  ];
  return parts.join(", ") || "none";
}

type Sentences = Pick<Target, "next" | "waitsFor" | "todo">;
/** What happens next and what the user can do. No fields if no action is pending. */
export const nextFields = ({ next, waitsFor, todo }: Sentences): Field[] => [
  ["Next", next && nextText(next)],
  ["Waiting for", waitsFor === "nobody" ? null : WAITS[waitsFor]],
  ["Action", todo],
];
const WAITS = { host: "the host", person: "a user", server: "the server" } as const;

export function targetText(rollout: string, it: Detail, fit?: Fit): string {
  const head = fields([
    ["Host", `${it.hostName} (${it.host})`],
    ["Rollout", `${rollout}, ${it.wave === null ? "not in a wave yet" : `wave ${it.wave + 1}`}`],
    ["Phase", `${it.phase} since ${shortTime(it.since)}`],
    ["Reason", it.why],
    ...nextFields(it),
    ["Change", changeText(it)],
    ["Running", `${it.runs || "no version reported"}${it.connected ? "" : " (last known; the host is offline)"}`],
    ["Rollback", it.wayBack === "yes" ? "possible" : `not possible (${it.wayBack})`],
  ]);
  return sections(head, attemptTable(it, fit), stepTable(it, fit), offerTable(it, fit));
}

const attemptTable = ({ attempts }: Detail, fit: Fit): string =>
  table(
    attempts,
    [
      ["ATTEMPT", (one) => one.attempt],
      ["DIRECTION", (one) => one.direction],
      ["WAVE", (one) => (one.wave === null ? null : one.wave + 1)],
      ["PHASE", (one) => one.phase],
      ["SINCE", (one) => shortTime(one.since)],
      ["OFFERED", (one) => shortTime(one.offeredAt)],
      ["ENDED", (one) => shortTime(one.finishedAt)],
      ["CAUSE", (one) => one.failureClass ?? one.code],
      ["ERROR", (one) => one.error || null],
    ],
    "No attempts.",
    fit,
  );

const NANOS_PER_MS = 1_000_000n;
const msOf = (nanos: string): number => Number(BigInt(nanos) / NANOS_PER_MS);

function stepTable({ attempts }: Detail, fit: Fit): string {
  const rows = attempts.flatMap(({ attempt, steps }) => steps.map((step) => ({ attempt, step })));
  if (rows.length === 0) return "";
  return table(
    rows,
    [
      ["ATTEMPT", ({ attempt }) => attempt],
      ["STEP", ({ step }) => step.step],
      ["STATUS", ({ step }) => step.status],
      ["STARTED (HOST CLOCK)", ({ step }) => beganText(step)],
      ["DURATION", ({ step }) => tookText(step)],
      ["ERROR", ({ step }) => step.error || null],
    ],
    "",
    fit,
  );
}

const beganText = ({ startNanos }: Step): string | null =>
  msOf(startNanos) === 0 ? null : shortTime(new Date(msOf(startNanos)).toISOString());
const tookText = ({ status, startNanos, statusNanos }: Step): string | null =>
  status === "running" || status === "skipped" ? null : lengthText(msOf(statusNanos) - msOf(startNanos));

const offerTable = ({ offers }: Detail, fit: Fit): string =>
  table(
    offers,
    [
      ["OFFER", (one) => one.kind],
      ["DIRECTION", (one) => one.direction],
      ["ATTEMPT", (one) => one.attempt],
      ["CONTENT", (one) => one.version ?? one.config?.slice(0, SHORT)],
      ["OPENED", (one) => shortTime(one.openedAt)],
      ["SENT", (one) => shortTime(one.sentAt)],
      ["CLOSED", (one) => shortTime(one.closedAt)],
      ["CLOSE REASON", (one) => one.closeReason],
    ],
    "No offers.",
    fit,
  );
