/**
 * The cause and the advice for each failure class and target code. The records are exhaustive, so a new class or code
 * does not compile until it has advice.
 */
import type { FailureClass } from "../brand.ts";
import type { ErrorCode } from "../errors.ts";
import type { May } from "./advise-controls.ts";
import type { Explained } from "./explain-situation.ts";
import type { LeaveCode } from "../rollout/plan/plan-target.ts";

/** Advice that names a control is a function, so that it cannot be shown without asking whether the control is accepted. */
type ToDo = string | ((may: May) => string);

/** `may` is undefined if the hosts are not all in one rollout. */
const spell = (todo: ToDo, may: May | undefined): string =>
  typeof todo === "string" ? todo : may === undefined ? "run `myrctl explain agent` for one of the hosts" : todo(may);

const THEN_RETRY = ", then retry";
const thenRetry =
  (fix: string): ToDo =>
  (may) =>
    may("retry") ? `${fix}${THEN_RETRY}` : fix;
export const retryOrCommit =
  (retry: string) =>
  (may: May): string =>
    may("retry") ? `${retry}, or commit another change` : "commit another change";

/** What an operator does about a class of failure. `isReturn`: the failure is that of a rollback. */
export const toDoFor = (failureClass: FailureClass, may: May | undefined, isReturn = false): string =>
  (isReturn ? AFTER_ROLLBACK[failureClass] : undefined) ?? spell(TO_DO[failureClass], may);

const EARLIER_STATE_FAILED =
  "the earlier state failed on the host; read the collector's log with `myrctl logs HOST --failed` or on the host, and repair the host or commit a fix";
const ALLOW_DOWNGRADE =
  "allow the earlier version in the updater's configuration, as with update.allowDowngrade, and restart the updater";
const AFTER_ROLLBACK: Partial<Record<FailureClass, string>> = {
  configuration: EARLIER_STATE_FAILED,
  health: EARLIER_STATE_FAILED,
  disk_full: "free disk space on the host, then repeat the rollback or commit a fix",
  policy_refused: ALLOW_DOWNGRADE,
};

/** What to repair on a host that could not try its earlier state. The caller names the control. */
export const repairBeforeRollback = (failureClass: FailureClass): string =>
  failureClass === "policy_refused" ? ALLOW_DOWNGRADE : toDoFor(failureClass, () => false);

const TO_DO: Record<FailureClass, ToDo> = {
  download: thenRetry("check that the host can download from its download URL (network, proxy, depots)"),
  verification: "do not force the update; compare the artifact's digest and signer with the updater's log on the host",
  policy_refused: "change the policy in the updater's configuration on the host, or choose another version",
  preflight:
    "read the updater's log on the host: the new binary either did not run or rejected the host's configuration",
  disk_full: thenRetry("free disk space on the host"),
  install: thenRetry("read the updater's log on the host"),
  health:
    "read the collector's log with `myrctl logs HOST --failed` or on the host, then commit a fix or revert the change",
  rollback_failed:
    "check this host first, because its collector may be down; run `myriarch-updater status` there to see where it stopped",
  timeout: thenRetry("check that the host, its supervisor and its updater are running and connected"),
  no_data: thenRetry("the collector stopped reporting; check that the host is up and can reach the server"),
  executor: thenRetry("check the job's output in the executor"),
  withdrawn: (may) =>
    `the offer was withdrawn before the install began; ${retryOrCommit("retry to offer it again")(may)}`,
  configuration:
    "read the error and fix the configuration in Git; after a timeout, the cause can also be a backend that slowed the old collector's stop",
  incompatible: "remove the missing components from the configuration in Git, or choose a build that has them",
  regressed:
    "read the collector's log with `myrctl logs HOST --failed` or on the host, then commit a fix or revert the change",
  unresolved_reference: (may) =>
    `provide the variable or a readable file on the host (for a pod, in its spec)${may("retry") ? THEN_RETRY : ""}; or give the variable a default in Git`,
  already_unhealthy:
    "read the collector's log with `myrctl logs HOST` or on the host, and repair the host; its failure does not count against the change",
  data_flow: (may) =>
    `commit a fix or revert the change; if the drop is intended for every service that it affects, and exports neither fail nor stall, ${may("resume") ? "resume with a reason and the name of each lost service, or " : ""}add it to dataFlow.expected in the policy${may("retry") ? " and retry" : ""}`,
};

/**
 * `retry` names the rollout to retry afterwards. It is null if the server retries automatically, or the rollout accepts
 * no retry.
 */
export function toDoForReferences(error: string, host: string, retry: string | null): string {
  const [hasFile, hasVariable] = [error.includes("${file:"), error.includes("${env:")];
  const steps = [
    ...(hasVariable || !hasFile
      ? [
          `set the variable on the host and run \`myrctl reload ${host}\` (for a pod, set it in the spec and replace the pod)`,
        ]
      : []),
    ...(hasFile
      ? ["make the file available to the collector's account (for a pod, check the mount and its mode)"]
      : []),
    ...(retry === null ? [] : [`then run \`myrctl rollouts retry ${retry}\``]),
  ];
  return `${steps.join(", ")}; or ${hasFile ? "correct the reference" : "give the variable a default"} in Git`;
}

/** Advice for a failed preflight on a host whose updater cannot change the version and the configuration together. */
export const toDoWithoutHandover = (may: May): string =>
  "this host's updater validates the new binary with the configuration that is running, because it cannot change both at once. " +
  `Upgrade myriarch-updater on the host${may("retry") ? " and retry" : ""}, or first commit a configuration that both versions accept, then the version. ` +
  "If the binary did not run at all, read the updater's log on the host";

/** Why a target is skipped or cancelled. */
export const TARGET_CODES = [
  "moved",
  "deleted",
  "left",
  "aborted",
  "superseded",
  "rolled_back",
  "withdrawn",
  "offline",
  "host_changed",
  "tried_before",
  "refused_before",
  "catch_up_aborted",
  "awaiting_first_host",
  "held",
  "frozen",
  "updater_missing",
  "updater_mismatch",
  "wrong_distribution",
  "unsupported_platform",
  "capability_off",
  "incompatible",
  "artifact_incomplete",
  "no_way_back",
  "destination_not_allowed",
  "downgrade_not_allowed",
  "version_not_semver",
  "render_failed",
] as const satisfies readonly (
  | ErrorCode
  | LeaveCode
  | "moved"
  | "deleted"
  | "left"
  | "aborted"
  | "rolled_back"
  | "withdrawn"
  | "offline"
  | "host_changed"
)[];
export type TargetCode = (typeof TARGET_CODES)[number];
export const isTargetCode = (code: string | null): code is TargetCode =>
  (TARGET_CODES as readonly (string | null)[]).includes(code);

type CodeText = {
  /** Used when the row has no text of its own. */
  says: string;
  /** What happens automatically afterwards. Null if nothing does. */
  next: string | null;
  waitsFor: Explained["waitsFor"];
  /** Null if no action is needed. */
  todo: ToDo | null;
};
/** Advice for an offline host. */
export const BRING_BACK = "check that the host and its supervisor are running and can reach the server";
const AFTER_FIX = "catch-up updates the host once the cause is fixed";

const CODE_TEXTS: Record<TargetCode, CodeText> = {
  moved: {
    says: "the host left the fleet",
    next: "the new fleet updates the host",
    waitsFor: "server",
    todo: null,
  },
  deleted: {
    says: "the agent was deleted",
    next: null,
    waitsFor: "nobody",
    todo: "no action needed; if the host returns, it registers as a new agent",
  },
  left: { says: "the host left", next: null, waitsFor: "nobody", todo: null },
  aborted: {
    says: "the rollout was aborted before it reached this host",
    next: null,
    waitsFor: "person",
    todo: retryOrCommit("retry the rollout"),
  },
  superseded: {
    says: "a newer change replaced the rollout before it reached this host",
    next: "the newer rollout updates the host",
    waitsFor: "server",
    todo: null,
  },
  rolled_back: {
    says: "the rollout was rolled back before it reached this host",
    next: null,
    waitsFor: "person",
    todo: retryOrCommit("retry the rollout"),
  },
  withdrawn: {
    says: "the offer was withdrawn before the install began",
    next: null,
    waitsFor: "person",
    todo: retryOrCommit("retry the rollout to offer it again"),
  },
  offline: {
    says: "the host was offline when its turn came",
    next: "catch-up updates the host when it reconnects",
    waitsFor: "host",
    todo: BRING_BACK,
  },
  host_changed: {
    says: "the host changed version and configuration after this target was planned",
    next: "catch-up plans the host again from its current state",
    waitsFor: "server",
    todo: null,
  },
  tried_before: {
    says: "the host's last attempt to reach this state failed",
    next: null,
    waitsFor: "person",
    todo: retryOrCommit("retry its rollout"),
  },
  refused_before: {
    says: "catch-up could not make an offer to this host, and nothing has changed since",
    next: "catch-up tries again ten minutes after its last try",
    waitsFor: "server",
    todo: "fix the error shown for the host's last attempt",
  },
  catch_up_aborted: {
    says: "an operator aborted the catch-up of this host",
    next: null,
    waitsFor: "person",
    todo: retryOrCommit("retry the catch-up"),
  },
  awaiting_first_host: {
    says: "no host of the fleet has run this configuration yet, so one host tries it first",
    next: "this host gets the configuration when the first host is healthy with it",
    waitsFor: "server",
    todo: null,
  },
  held: {
    says: "the fleet's change is blocked",
    next: null,
    waitsFor: "person",
    todo: retryOrCommit("retry the blocked rollout"),
  },
  frozen: {
    says: "a freeze of the host's former fleet still covers it",
    next: "the host is updated when the freeze ends",
    waitsFor: "person",
    todo: "lift the freeze of the former fleet; `myrctl freezes list` shows it",
  },
  updater_missing: {
    says: "no updater is linked to this collector",
    next: AFTER_FIX,
    waitsFor: "host",
    todo: "install myriarch-updater on the host and enroll it with the collector's credential",
  },
  updater_mismatch: {
    says: "the updater that claims this collector has a different credential or host name",
    next: AFTER_FIX,
    waitsFor: "host",
    todo: "enroll the host's updater and collector with the same credential and host name",
  },
  wrong_distribution: {
    says: "the host does not run the fleet's distribution",
    next: AFTER_FIX,
    waitsFor: "person",
    todo: "correct the fleet's distribution in Git, or move the host to a fleet that uses its distribution",
  },
  unsupported_platform: {
    says: "no archive exists for the host's platform",
    next: AFTER_FIX,
    waitsFor: "person",
    todo: "exclude the host from the fleet in Git, or choose a release that supports its platform",
  },
  capability_off: {
    says: "the agent does not report a capability that this change needs",
    next: AFTER_FIX,
    waitsFor: "host",
    todo: "enable the capability in the agent's configuration on the host",
  },
  incompatible: {
    says: "the collector lacks components that the configuration uses",
    next: AFTER_FIX,
    waitsFor: "person",
    todo: TO_DO.incompatible,
  },
  artifact_incomplete: {
    says: "the release has no usable archive for the host's platform",
    next: AFTER_FIX,
    waitsFor: "person",
    todo: "choose another version, or upload the missing archive; `myrctl artifacts list` shows what failed",
  },
  no_way_back: {
    says: "the previous version has no signed archive, or the updater refuses it, or the earlier state was not recorded or failed on the host, or a disk was full",
    next: null,
    waitsFor: "person",
    todo: "`myrctl explain agent HOST` says which; upload or unrevoke the previous release, set update.allowDowngrade on the host, or repair the host; or commit a fix",
  },
  destination_not_allowed: {
    says: "the configuration sends to a destination that the team's list lacks",
    next: null,
    waitsFor: "person",
    todo: "commit a configuration with allowed destinations; an admin can also repeat a rollback",
  },
  downgrade_not_allowed: {
    says: "this is a downgrade, and the fleet does not allow it",
    next: AFTER_FIX,
    waitsFor: "person",
    todo: "if the downgrade is intended, set `allowDowngrade` in the fleet's version in Git",
  },
  version_not_semver: {
    says: "the reported version is not a semantic version, so the update could be a downgrade",
    next: AFTER_FIX,
    waitsFor: "person",
    todo: "install a release on the host, or set `allowDowngrade` in the fleet's version in Git",
  },
  render_failed: {
    says: "the configuration does not render for this host",
    next: AFTER_FIX,
    waitsFor: "person",
    todo: "fix the blueprint, the fleet's parameters or the host's inventory entry in Git",
  },
};

/** `superseded` with a message means that the host has a new agent. Without one, the rollout was superseded. */
const CAME_BACK: CodeText = {
  says: "the host registered again as a new agent",
  next: "the new agent is updated instead",
  waitsFor: "server",
  todo: "run `myrctl explain agent` for the new agent; the old one stays listed until it is deleted or expires",
};

/**
 * Overrides for rows that have a message. `aborted` and `rolled_back` have one only on a rollback attempt, where
 * advising a retry would be wrong: it would roll out the change again.
 */
const WITH_MESSAGE: Partial<Record<TargetCode, CodeText>> = {
  superseded: CAME_BACK,
  aborted: {
    says: "the rollback was aborted before it returned this host",
    next: null,
    waitsFor: "person",
    todo: (may) => `${may("rollback") ? "repeat the rollback, or " : ""}commit a revert or a fix`,
  },
  rolled_back: {
    says: "the host was offline during the rollback",
    next: "catch-up returns the host when it reconnects",
    waitsFor: "host",
    todo: `${BRING_BACK}; if it has reconnected, \`myrctl explain agent HOST\` says why it has not returned`,
  },
};

/** `text` is the row's own message. `says` is the fallback for a row without one. */
export function textOfCode(code: TargetCode, text: string, may?: May): { says: string } & Omit<Explained, "what"> {
  const { next, todo, ...rest } = (text === "" ? undefined : WITH_MESSAGE[code]) ?? CODE_TEXTS[code];
  return {
    ...rest,
    todo: todo === null ? null : spell(todo, may),
    next: next === null ? null : { what: next, atMs: null },
  };
}
