/** The text of each kind of notification: a title, what to do, and a link. A kind without a rule does not compile. */
import { printableName } from "../explain/describe-headline.ts";
import { markInvisible } from "../text/unshown.ts";
import { RECOVERY_MINUTES } from "../data-flow/delivery/incident.ts";
import { incidentAdvice, lossesText, stoppedVerb } from "../data-flow/describe/delivery.ts";
import { describeForecast } from "../data-flow/gate/forecasts.ts";
import { summarizeWaveFlow } from "../data-flow/gate/wave-flow.ts";
import { oneOf } from "../explain/advise-controls.ts";
import { hostNamesText, LOSS_ADVICE, lossTitle } from "../explain/explain-loss.ts";
import type { ControlName } from "../rollout/check-control.ts";
import { formatTime } from "../format-time.ts";
import { liftText } from "../rollout/freeze.ts";
import { isNotificationKind, type NotificationData, type NotificationKind } from "./kinds.ts";
import { WITHHELD_ADVICE, withheldText } from "../teams/violation.ts";
import { actionText, causeText, isNamedIn, type Brief } from "../problems/brief.ts";
import { capitalize, plural } from "../plural.ts";
import { describeSpace, FREE_SPACE } from "../disk-space.ts";
import { RESTORE_ACTIONS, suspectedReason } from "../restore/notice.ts";
import { STALL_RULES, type StallEnd } from "./stalls.ts";
import { tokenText, type TokenKind } from "../notices.ts";

const INCIDENT_ENDS = {
  recovery: `No loss was seen in the last ${RECOVERY_MINUTES} minutes.`,
  no_hosts: "The fleet has no hosts any more.",
  no_reports: "Its hosts no longer report their data flow, so the loss may continue.",
};

const REPLACE_TOKEN: Readonly<Record<TokenKind, string>> = {
  api: "Create a replacement with `myrctl tokens create`, switch its users over, then revoke the old token.",
  enrollment: "Rotate the token before then with `myrctl tokens rotate`.",
  git: "Create a new token at the Git host, and put it into the token's file or variable. A variable needs a restart.",
  temporal: "Replace the key and restart the server before then. Without Temporal, no rollout runs.",
  oidc: "Create a new secret at the identity provider, update `auth.oidc.clientSecretExpires`, and restart the server. With an expired secret, sign-in with OIDC fails.",
};

export type Told = {
  /** One sentence without line breaks. */
  title: string;
  /** The recommended action. Any myrctl command can be run as written. */
  todo: string;
  /** Relative to the public URL. The web UI shows the overview if it does not recognize the fragment. */
  path: string;
};

export const rolloutPath = ({ fleet, n }: { fleet: string; n: number }): string =>
  `/#/rollouts/${encodeURIComponent(fleet)}/${n}`;
const fleetPath = (fleet: string): string => `/#/fleets/${encodeURIComponent(fleet)}`;
const scopeText = (fleet: string | null): string => (fleet === null ? "all fleets" : `fleet ${fleet}`);
const short = (commit: string): string => commit.slice(0, 12);

type Rules = { readonly [K in NotificationKind]: (data: NotificationData[K]) => Told };

const RULES: Rules = {
  invalid_revision: ({ commit, errors, first }) => ({
    title: `Commit ${short(commit)} was rejected: ${plural(errors, "error")}${first === null ? "" : `; the first is ${first}`}`,
    todo: "The previous revision stays applied. Run `myrctl gitops issues` to list the errors, then push a fix.",
    path: "/#/git",
  }),
  team_violation: ({ commit, ...it }) => ({
    title: `At commit ${short(commit)}, ${withheldText(it)}`,
    todo: WITHHELD_ADVICE,
    path: "/#/git",
  }),
  host_name_conflict: ({ fleet, hostName }) => ({
    title: `Several connected collectors claim the inventory entry of ${hostName}, in fleet ${fleet}`,
    todo: "The entry stays with the collectors whose credential had the name first. Give each machine its own host name, or pin the entry.",
    path: `/#/fleets/${fleet}`,
  }),
  gates_weakened: ({ commit, author, count, gates }) => ({
    title: `Commit ${short(commit)} by ${author} removed or weakened ${plural(count, "gate")}${gates.length === 0 ? "" : ": "}${gates.map(({ fleet, message }) => `in fleet ${fleet}, ${message}`).join("; ")}`,
    todo: "The audit log lists every gate. If this was not intended, abort the rollouts of this commit and revert it.",
    path: "/#/audit",
  }),
  approval_needed: ({ fleet, n, wave, people, until, dataFlow, forecasts = [], delivery, problem, firstStep }) => ({
    title: `Rollout ${n} of fleet ${fleet}: wave ${wave} is waiting for ${people === 2 ? "approval from two people" : "approval"}${delivery?.verdict === "losing" ? ", but updated hosts are not delivering data" : ""}`,
    todo: `${delivery === undefined ? "" : `${delivery.message}. `}${forecasts.map((it) => `Effect on ${describeForecast(it)}. `).join("")}${dataFlow === undefined ? "" : `Data flow in wave ${dataFlow.wave}: ${summarizeWaveFlow(dataFlow).join(". ")}. `}${firstStep ? `${actionText({ action: firstStep })}. If no problem shows, run` : "Run"} \`myrctl rollouts approve ${fleet}/${n} --wave ${wave}\`${until === null ? "" : ` before ${formatTime(until)}, or the rollout pauses`}.`,
    path: rolloutPath({ fleet, n }),
    ...(problem && ofProblem(problem, `Do not approve wave ${wave} of rollout ${fleet}/${n}`, showText({ fleet, n }))),
  }),
  threshold_reached: ({ fleet, n, reason, action, namesCause = false, advice, problem }) => ({
    title: namesCause
      ? `${reason}. Rollout ${n} of fleet ${fleet} ${THRESHOLD[action]}`
      : `Rollout ${n} of fleet ${fleet} ${THRESHOLD[action]}: ${reason}`,
    todo: `Run \`myrctl rollouts show ${fleet}/${n}\` to see the failures by cause. ${action === "pause" ? whilePaused(advice) : AFTER_THRESHOLD[action]}`,
    path: rolloutPath({ fleet, n }),
    ...(problem && ofProblem(problem, `Rollout ${n} of fleet ${fleet} ${THRESHOLD[action]}`, showText({ fleet, n }))),
  }),
  rollout_paused: ({ fleet, n, reason, advice, problem }) => ({
    title: `Rollout ${n} of fleet ${fleet} is paused: ${reason}`,
    todo: `Check it with \`myrctl rollouts show ${fleet}/${n}\`. ${whilePaused(advice)}`,
    path: rolloutPath({ fleet, n }),
    ...(problem && ofProblem(problem, `Rollout ${n} of fleet ${fleet} is paused`, showText({ fleet, n }))),
  }),
  rollout_succeeded: (end) =>
    end.notRolledBack === undefined ? succeeded(end) : ended(end, "has ended", findNotRestored(end)),
  rollout_failed: (end) =>
    end.notRolledBack === undefined ? ended(end, "failed", whyAndAgain(end)) : notRestored(end),
  rollout_rolled_back: (end) =>
    end.notRolledBack === undefined
      ? ended(
          end,
          "was rolled back",
          "If Git still has the change, revert or fix it. The rollout's page lists the causes.",
        )
      : notRestored(end),
  rollout_aborted: (end) => ended(end, "was aborted", whyAndAgain(end)),
  rollback_failed: ({ fleet, hosts, hostNames }) => ({
    title: `The late rollback of ${plural(hosts, "host")} of fleet ${fleet} failed: ${hostNames.map(printableName).join(", ")}`,
    todo: `Such a host may still have the stopped change. Run \`myrctl rollouts show ${fleet}/0\` to see every failed host and its cause.`,
    path: rolloutPath({ fleet, n: 0 }),
  }),
  change_held: ({ fleet, n, because, advice = [], problem }) => ({
    title: `The change to fleet ${fleet} is blocked: ${because}`,
    todo: `Hosts differ from Git until you ${n === null || !advice.includes("retry") ? "" : `run \`myrctl rollouts retry ${fleet}/${n}\` or `}commit another change for the fleet.`,
    path: fleetPath(fleet),
    ...(problem && ofProblem(problem, `The change to fleet ${fleet} is blocked`, "Until then, hosts differ from Git.")),
  }),
  fleet_broken: ({ fleet, error }) => ({
    title: `Fleet ${fleet} cannot be planned: ${error}`,
    todo: "The fleet gets no new commit and no new host. Read the worker's log and remove the cause. Planning is retried every minute.",
    path: fleetPath(fleet),
  }),
  hosts_lost: (loss) => ({
    title: lossTitle(loss),
    todo: `${capitalize(LOSS_ADVICE[loss.cause])}. Hosts: ${hostNamesText(loss)}.`,
    path: loss.cause === "removed" || loss.cause === "renamed" ? "/#/fleets" : fleetPath(loss.fleet),
  }),
  delivery_stopped: ({ fleet, since, losses, n, problem }) => ({
    title: `Fleet ${fleet} ${stoppedVerb(losses)}${originText(n)}: ${lossesText(losses)}`,
    todo: `It began at ${formatTime(since)}. ${capitalize(incidentAdvice(fleet, losses, n))}.`,
    path: fleetPath(fleet),
    ...(problem &&
      ofProblem(
        problem,
        `Fleet ${fleet} ${stoppedVerb(losses)}${originText(n)}`,
        `Since ${formatTime(since)}: ${lossesText(losses)}.`,
      )),
  }),
  delivery_resumed: ({ fleet, since, because }) => ({
    title: `The delivery incident of fleet ${fleet} ${because === undefined ? "has ended" : "was closed without a recovery"}`,
    todo: `It began at ${formatTime(since)}. ${INCIDENT_ENDS[because ?? "recovery"]} The fleet's page charts what was delivered.`,
    path: fleetPath(fleet),
  }),
  freeze_started: ({ fleet, by, reason, until }) => ({
    title: `${by} froze ${scopeText(fleet)}${until === null ? "" : ` until ${formatTime(until)}`}: ${reason}`,
    todo: `No new update starts. Rollbacks, reverts and the first configuration of a host without traffic still pass. To lift the freeze, ${liftText({ fleet, policy: null })}`,
    path: fleet === null ? "/" : fleetPath(fleet),
  }),
  freeze_ended: ({ fleet, by, reason }) => ({
    title: `The freeze of ${scopeText(fleet)} ${by === null ? "expired" : `was lifted by ${by}`} (its reason was: ${reason})`,
    todo: "Rollouts continue unless another freeze applies. `myrctl freezes list` shows the remaining freezes.",
    path: fleet === null ? "/" : fleetPath(fleet),
  }),
  choice_dropped: ({ fleet, version, by, because }) => ({
    title: `Fleet ${fleet}: version ${version}, chosen by ${by}, was dropped: ${because}`,
    todo: "The version in Git now applies. Choose a version that Git allows, or change the fleet in Git.",
    path: fleetPath(fleet),
  }),
  artifact_refused: ({ distribution, version, platform, code, message }) => ({
    title: `${distribution} ${version} ${platform} cannot be used (${code}): ${message}`,
    todo: "The artifact is not offered, and rollouts that need it do not start. Choose another version, or fix the source and fetch it again.",
    path: "/#/artifacts",
  }),
  artifact_degraded: (it) =>
    copies(it, "too few copies", "Run `myrctl depots status` to see which depots are missing."),
  artifact_unreachable: (it) =>
    copies(
      it,
      "copies only on unreachable depots",
      "Run `myrctl depots status` to find the unreachable depots, and restore them.",
    ),
  artifact_lost: (it) =>
    copies(
      it,
      "no copies left",
      "The server fetches them again if their source still has them. Otherwise, run `myrctl artifacts upload`.",
    ),
  artifact_healed: (it) => copies(it, "enough copies again", "No action is needed."),
  copy_corrupt: ({ node, count, disks }) => ({
    title: `Depot ${node} found ${plural(count, "corrupt copy", "corrupt copies")} on ${disks.join(", ")}`,
    todo: "The copies are restored from other depots. Check the listed disks.",
    path: "/#/depots",
  }),
  release_available: ({ distribution, version }) => ({
    title: `${distribution} ${version} is available`,
    todo: "Nothing is installed automatically. Set the version in Git to roll it out, or acknowledge the notice (see `myrctl notices list`).",
    path: "/#/notices",
  }),
  release_revoked: ({ distribution, version, by, reason }) => ({
    title: `${distribution} ${version} was revoked by ${by}: ${reason}`,
    todo: "The release is no longer offered, and its rollouts are paused. Run `myrctl notices list` to see the hosts that run it, and move their fleets to another version.",
    path: "/#/notices",
  }),
  certificate_expiring: ({ place, subject, expiresAt }) => ({
    title: `The certificate of ${place} (${subject}) expires at ${formatTime(expiresAt)}`,
    todo: "Renew the certificate before then. An expired certificate is rejected.",
    path: "/#/notices",
  }),
  token_expiring: ({ what, name, expiresAt }) => ({
    title: `The ${tokenText({ what, name })} expires at ${formatTime(expiresAt)}`,
    todo: REPLACE_TOKEN[what],
    path: what === "api" || what === "enrollment" ? "/#/tokens" : "/#/notices",
  }),
  trusted_root_old: ({ message }) => ({
    title: `The trusted root ${message}`,
    todo: "An outdated root refuses the signatures of new releases. In standalone mode, upgrade Myriarch or set `artifacts.trustedRootFile`. Keep the hosts' packages current too.",
    path: "/#/artifacts",
  }),
  restore_detected: ({ fleet, evidence }) => ({
    title: `Rollouts of ${scopeText(fleet)} are paused because ${suspectedReason(evidence)}`,
    todo: RESTORE_ACTIONS[fleet === null ? "detected" : "suspected"],
    path: "/",
  }),
  disk_low: (disk) => ({
    title: `A disk of ${disk.machine} is nearly full: ${describeSpace(disk)}`,
    todo: FREE_SPACE,
    path: "/",
  }),
  audit_broken: ({ seq, because }) => ({
    title: `Audit log hash chain verification failed${seq === null ? "" : ` at row ${seq}`}: ${AUDIT[because]}`,
    todo: "The database was changed outside the server. Run `myrctl audit verify` to find where, then compare with a backup and with the chain heads in the server's log.",
    path: "/#/audit",
  }),
  stall_started: (it) => {
    const { title = it.cause, todo = "" } = STALL_RULES[it.cause].start ?? {};
    return stall(it, it.detail === null ? title : `${title}: ${it.detail}`, todo);
  },
  stall_ended: (it) => stall(it, STALL_RULES[it.cause].ended, "The overview lists anything else that needs attention."),
  test: ({ by, target }) => ({
    title: `Test of notification target ${target}, requested by ${by}`,
    todo: "No action is needed.",
    path: "/",
  }),
};

const stall = ({ cause, fleet, team, since }: StallEnd, title: string, todo: string): Told => ({
  title: `${team !== null ? `Team ${team}: ` : fleet !== null ? `Fleet ${fleet}: ` : ""}${title}`,
  todo: `The problem was first seen at ${formatTime(since)}. ${todo}`,
  path: fleet === null ? STALL_RULES[cause].path : fleetPath(fleet),
});

function succeeded(end: NotificationData["rollout_succeeded"]): Told {
  const { fleet, n, delivery } = end;
  if (delivery?.verdict === "losing") {
    const todo = `Check the fleet's page. To undo the change, run \`myrctl rollouts rollback ${fleet}/${n} --reason TEXT\`.`;
    return ended({ ...end, reason: delivery.message }, "was applied, but hosts are not delivering data", todo);
  }
  const action = delivery?.verdict === "unproven" ? "No delivery has been seen yet." : "No action is needed.";
  const seen = delivery === undefined ? "" : `${delivery.message}. `;
  return ended(end, "succeeded", `${seen}${action} The rollout's page lists any failed hosts.`);
}

const whyAndAgain = ({ advice = [] }: NotificationData["rollout_failed"]): string =>
  `The rollout's page lists the causes.${advice.includes("retry") ? " Use `myrctl rollouts retry` to try again on the hosts that were not updated." : ""}`;

function whilePaused(advice: readonly ControlName[] = []): string {
  if (advice.join() === "promote")
    return "First check the change in the fleet that this one follows. To send the change without that proof, promote the rollout.";
  const verbs = advice.map((control) => (control === "rollback" ? "roll back" : control));
  return verbs.length === 0 ? "The rollout is paused." : `You can ${oneOf(verbs)} the rollout.`;
}

const findNotRestored = ({ fleet, n }: { fleet: string; n: number }): string =>
  `Run \`myrctl rollouts show ${fleet}/${n}\` to see which hosts may still have the change, and why.`;

const THRESHOLD = { pause: "was paused", abort: "is being aborted", rollback: "is being rolled back" } as const;
const AFTER_THRESHOLD = {
  abort: "Hosts that have the change keep it.",
  rollback: "Updated hosts return to their previous state automatically.",
} as const;
const AUDIT = {
  changed: "a row was changed after it was written",
  missing_before: "a row before it was removed",
  head_not_found: "the last rows were removed",
} as const;

const notRestored = (end: NotificationData["rollout_failed"]): Told =>
  ended(end, "was not fully rolled back", findNotRestored(end));

function ended(end: NotificationData["rollout_failed"], how: string, todo: string): Told {
  const { fleet, n, version, commit, reason, problem, notRolledBack } = end;
  const what = `Rollout ${n} of fleet ${fleet} (${version === null ? "configuration" : `v${version}`}, commit ${short(commit)}) ${how}`;
  const told = { title: `${what}: ${reason}`, todo, path: rolloutPath(end) };
  if (problem === undefined) return told;
  const effect = isNamedIn(reason, problem) ? what : told.title;
  return { ...told, ...ofProblem(problem, effect, notRolledBack === undefined ? showText(end) : findNotRestored(end)) };
}

/** The cause and the one advised action come first. */
const ofProblem = (problem: Brief, effect: string, more: string): Omit<Told, "path"> => ({
  title: `${causeText(problem)}. ${effect}`,
  todo: `${actionText(problem)}. ${more}`,
});
const showText = ({ fleet, n }: { fleet: string; n: number }): string =>
  `For details, run \`myrctl rollouts show ${fleet}/${n}\`.`;
const originText = (n: number | null): string => (n === null ? "" : ` soon after an update by rollout ${n}`);

function copies({ count, artifacts }: NotificationData["artifact_lost"], have: string, todo: string): Told {
  const named = artifacts.slice(0, 3).join(", ");
  const rest = count > 3 ? ` and ${count - 3} more` : "";
  const title = `${plural(count, "artifact")} ${count === 1 ? "has" : "have"} ${have}: ${named}${rest}`;
  return { title, todo, path: "/#/depots" };
}

const MAX_TITLE = 500;

/**
 * A notification from a newer or older release that this one cannot read shows only its kind, so that one such row does
 * not hide the others.
 */
export function describeNotification(kind: string, data: Readonly<Record<string, unknown>>): Told {
  if (!isNotificationKind(kind))
    return { title: kind, todo: "This server does not know this kind of notification. Upgrade the server.", path: "/" };
  const rule = RULES[kind] as (data: never) => Told;
  try {
    const told = rule(data as never);
    return { ...told, title: markInvisible(oneLine(told.title)), todo: markInvisible(told.todo) };
  } catch (error) {
    if (!(error instanceof TypeError)) throw error;
    return { title: kind, todo: "Another release of the server wrote this notification. See its data.", path: "/" };
  }
}

/** Reasons are untrusted text. Limits their length, and keeps line breaks out of subjects and headers. */
function oneLine(text: string): string {
  const flat = text.replaceAll(/[\p{Cc}\p{Zl}\p{Zp}\s]+/gu, " ").trim();
  return flat.length > MAX_TITLE ? `${flat.slice(0, MAX_TITLE - 1)}…` : flat;
}
