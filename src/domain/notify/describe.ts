/** What a notification says: one line, what to do about it, and where to look. One rule per kind: without one it does not compile. */
import { liftText } from "../rollout/freeze.ts";
import { isNotificationKind, type NotificationData, type NotificationKind } from "./kinds.ts";

export type Told = {
  /** One sentence, one line. */
  title: string;
  /** What to do; commands of myrctl are complete. */
  todo: string;
  /** Below the server's public URL. The page takes what it knows of the fragment, and shows the overview else. */
  path: string;
};

const rolloutPath = ({ fleet, n }: { fleet: string; n: number }): string =>
  `/#/rollouts/${encodeURIComponent(fleet)}/${n}`;
const fleetPath = (fleet: string): string => `/#/fleets/${encodeURIComponent(fleet)}`;
const scopeText = (fleet: string | null): string => (fleet === null ? "all fleets" : `fleet ${fleet}`);
const short = (commit: string): string => commit.slice(0, 12);
const plural = (count: number, one: string): string => `${count} ${one}${count === 1 ? "" : "s"}`;

type Rules = { readonly [K in NotificationKind]: (data: NotificationData[K]) => Told };

const RULES: Rules = {
  invalid_revision: ({ commit, errors, first }) => ({
    title: `Commit ${short(commit)} was refused: ${plural(errors, "error")}${first === null ? "" : `, first ${first}`}`,
    todo: "The revision before it stays in force. `myrctl gitops issues` names every error; push a commit that mends them.",
    path: "/#/git",
  }),
  approval_needed: ({ fleet, n, wave, people, until }) => ({
    title: `Rollout ${n} of fleet ${fleet}: wave ${wave} waits for ${people === 2 ? "two people who approve" : "an approval"}`,
    todo: `\`myrctl rollouts approve ${fleet}/${n} --wave ${wave}\`${until === null ? "" : `, before ${until}: then it pauses`}.`,
    path: rolloutPath({ fleet, n }),
  }),
  threshold_reached: ({ fleet, n, reason, action }) => ({
    title: `Rollout ${n} of fleet ${fleet} ${THRESHOLD[action]}: ${reason}`,
    todo: `\`myrctl rollouts show ${fleet}/${n}\` groups the failures by cause. ${AFTER_THRESHOLD[action]}`,
    path: rolloutPath({ fleet, n }),
  }),
  rollout_paused: ({ fleet, n, reason }) => ({
    title: `Rollout ${n} of fleet ${fleet} is paused: ${reason}`,
    todo: `Check it with \`myrctl rollouts show ${fleet}/${n}\`, then resume or abort it.`,
    path: rolloutPath({ fleet, n }),
  }),
  rollout_succeeded: (end) => ended(end, "succeeded", "Nothing has to be done; failed hosts, if any, are named there."),
  rollout_failed: (end) => ended(end, "failed", WHY_AND_AGAIN),
  rollout_rolled_back: (end) => ended(end, "was rolled back", WHY_AND_AGAIN),
  rollout_aborted: (end) => ended(end, "was aborted", WHY_AND_AGAIN),
  change_held: ({ fleet, n, because }) => ({
    title: `Fleet ${fleet} holds its change: ${because}`,
    todo: `Hosts differ from Git until somebody decides: ${n === null ? "" : `\`myrctl rollouts retry ${fleet}/${n}\`, or `}a commit that changes what the fleet should have.`,
    path: fleetPath(fleet),
  }),
  freeze_started: ({ fleet, by, reason, until }) => ({
    title: `${by} froze ${scopeText(fleet)}${until === null ? "" : ` until ${until}`}: ${reason}`,
    todo: `No new update starts. Rollbacks, reverts and first configurations still pass. To lift the freeze, ${liftText({ fleet, policy: null })}`,
    path: fleet === null ? "/" : fleetPath(fleet),
  }),
  freeze_ended: ({ fleet, by, reason }) => ({
    title: `The freeze of ${scopeText(fleet)} ${by === null ? "expired" : `was lifted by ${by}`} (its reason was: ${reason})`,
    todo: "Rollouts continue unless another freeze applies. `myrctl freezes list` shows the remaining freezes.",
    path: fleet === null ? "/" : fleetPath(fleet),
  }),
  choice_dropped: ({ fleet, version, by, because }) => ({
    title: `Fleet ${fleet}: the version ${version} that ${by} chose was dropped: ${because}`,
    todo: "Git decides now. Choose again inside what Git allows, or change the fleet in Git.",
    path: fleetPath(fleet),
  }),
  artifact_refused: ({ distribution, version, platform, code, message }) => ({
    title: `${distribution} ${version} ${platform} cannot be used (${code}): ${message}`,
    todo: "It is offered to nobody, and rollouts that need it do not start. Take another version, or mend the source and fetch again.",
    path: "/#/artifacts",
  }),
  artifact_degraded: (it) =>
    copies(it, "fewer copies than they should", "`myrctl depots status` says which depots are missing."),
  artifact_unreachable: (it) =>
    copies(it, "copies only on depots that do not answer", "Bring those depots back: `myrctl depots status`."),
  artifact_lost: (it) =>
    copies(
      it,
      "no copy any more",
      "They are fetched again if their source has them; else upload them: `myrctl artifacts upload`.",
    ),
  artifact_healed: (it) => copies(it, "all their copies again", "Nothing has to be done."),
  copy_corrupt: ({ node, count, disks }) => ({
    title: `Depot ${node} found wrong bytes: ${plural(count, "copy").replace("copys", "copies")}, on ${disks.join(", ")}`,
    todo: "The copies are made anew from other depots. Look after the disks named.",
    path: "/#/depots",
  }),
  release_available: ({ distribution, version }) => ({
    title: `${distribution} ${version} is out`,
    todo: "Nothing is installed by it. Name the version in Git when you want it, or acknowledge the notice: `myrctl notices list`.",
    path: "/#/notices",
  }),
  release_revoked: ({ distribution, version, by, reason }) => ({
    title: `${distribution} ${version} was revoked by ${by}: ${reason}`,
    todo: "It is offered to nobody, and its rollouts are held. `myrctl notices list` names the hosts that run it; give their fleets another version.",
    path: "/#/notices",
  }),
  certificate_expiring: ({ place, subject, expiresAt }) => ({
    title: `The certificate of ${place} (${subject}) ends ${expiresAt}`,
    todo: "Renew it before that: whoever checks it is refused afterwards.",
    path: "/#/notices",
  }),
  token_expiring: ({ what, name, expiresAt }) => ({
    title: `The ${what === "api" ? "API" : "enrollment"} token ${name} ends ${expiresAt}`,
    todo:
      what === "api"
        ? "Create another one for whoever uses it, then revoke it: `myrctl tokens create`."
        : "Give its agents a successor before that: `myrctl tokens rotate`.",
    path: "/#/tokens",
  }),
  audit_broken: ({ seq, because }) => ({
    title: `The audit log is not whole${seq === null ? "" : ` at row ${seq}`}: ${AUDIT[because]}`,
    todo: "Somebody changed the database beside the server. `myrctl audit verify` says where; compare with a backup and with the heads in the log.",
    path: "/#/audit",
  }),
  test: ({ by, target }) => ({
    title: `Test of the notification target ${target}, asked for by ${by}`,
    todo: "Nothing has to be done.",
    path: "/",
  }),
};

const WHY_AND_AGAIN = "Its page names the causes; `retry` tries the hosts again that were not updated.";
const THRESHOLD = { pause: "was paused", abort: "is being aborted", rollback: "is being rolled back" } as const;
const AFTER_THRESHOLD = {
  pause: "Then resume, abort or roll back: nothing goes on by itself.",
  abort: "Hosts that have the change keep it.",
  rollback: "Its hosts go back to the state before by themselves.",
} as const;
const AUDIT = {
  changed: "a row was changed after it was written",
  missing_before: "a row before it was removed",
  head_not_found: "its end was cut off",
} as const;

const ended = (
  { fleet, n, version, commit, reason }: NotificationData["rollout_failed"],
  how: string,
  todo: string,
) => ({
  title: `Rollout ${n} of fleet ${fleet} (${version === null ? "configuration" : `v${version}`}, commit ${short(commit)}) ${how}: ${reason}`,
  todo,
  path: rolloutPath({ fleet, n }),
});

function copies({ count, artifacts }: NotificationData["artifact_lost"], have: string, todo: string): Told {
  const named = artifacts.slice(0, 3).join(", ");
  const rest = count > 3 ? ` and ${count - 3} more` : "";
  const title = `${plural(count, "artifact")} ${count === 1 ? "has" : "have"} ${have}: ${named}${rest}`;
  return {
    title: count === 1 ? title.replace("they should", "it should").replace("their", "its") : title,
    todo,
    path: "/#/depots",
  };
}

const MAX_TITLE = 500;

/**
 * What it says. What this release does not know (a newer or older one wrote it) is named and no more: one such row must not
 * hide all others.
 */
export function describeNotification(kind: string, data: Readonly<Record<string, unknown>>): Told {
  if (!isNotificationKind(kind))
    return { title: kind, todo: "Update this server: it does not know this kind.", path: "/" };
  const rule = RULES[kind] as (data: never) => Told;
  try {
    const told = rule(data as never);
    return { ...told, title: oneLine(told.title) };
  } catch (error) {
    if (!(error instanceof TypeError)) throw error;
    return { title: kind, todo: "Another release wrote this: look at its data.", path: "/" };
  }
}

/** Reasons come from people and sources: no line break gets into a subject or a header, and no page is filled by one. */
function oneLine(text: string): string {
  const flat = text.replaceAll(/[\p{Cc}\p{Zl}\p{Zp}\s]+/gu, " ").trim();
  return flat.length > MAX_TITLE ? `${flat.slice(0, MAX_TITLE - 1)}…` : flat;
}
