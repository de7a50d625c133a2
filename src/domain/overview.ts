/**
 * Everything that needs an operator's attention, most severe first, each with its start time and a suggested action.
 */
import { versionNotice, type HostProgram } from "./agents/host-programs.ts";
import { incidentAdvice, lossesText, stoppedVerb } from "./data-flow/describe/delivery.ts";
import type { Loss } from "./data-flow/delivery/watch-streams.ts";
import { BROKEN_ADVICE, brokenText, type BrokenFleet } from "./explain/explain-broken-fleet.ts";
import { LOSS_ADVICE, lossText, lostText } from "./explain/explain-loss.ts";
import type { FleetLosses } from "./fleet/host-losses.ts";
import { withoutKept } from "./gitops/sync-state.ts";
import { plural } from "./plural.ts";

export const NEED_KINDS = [
  "delivery_stopped",
  "not_delivering",
  "artifact_lost",
  "fleet_broken",
  "fleet_emptied",
  "rollout_paused",
  "approval",
  "git_error",
  "changes_withheld",
  "held",
  "not_receiving",
  "hosts_lost",
  "depot_silent",
  "artifact_degraded",
  "depot_disk",
  "unsupported_version",
] as const;
export type NeedKind = (typeof NEED_KINDS)[number];
export type Need = {
  kind: NeedKind;
  /** The affected object, such as a fleet's name, `fleet/n`, a depot, a release or `git`. */
  subject: string;
  fleet: string | null;
  n: number | null;
  says: string;
  since: Date | null;
  todo: string;
};

export type NeedFacts = {
  rollouts: readonly {
    fleet: string;
    n: number;
    state: string;
    reason: string;
    since: Date;
    /** True if the promotion gate is the rollout's only hold. */
    awaitsPromotion?: boolean;
    /** The approval that the waiting wave needs. */
    approval: "none" | "required" | "two_person" | null;
    wave: string | null;
  }[];
  git: {
    state: "never" | "ok" | "error";
    message: string | null;
    applied: string | null;
    since: Date | null;
  };
  held: readonly { fleet: string; because: string; at: Date; n: number | null }[];
  depots: readonly {
    nodeId: string;
    since: Date | null;
    error: string | null;
    badDisks: number;
  }[];
  artifacts: readonly { name: string; word: string; since: Date }[];
  withheld?: readonly { team: string; message: string; todo: string }[];
  broken?: readonly BrokenFleet[];
  losses?: readonly (FleetLosses & { since: Date })[];
  stalls?: readonly { fleet: string | null; hosts: number; since: Date }[];
  silences?: readonly { fleet: string | null; hosts: number; since: Date }[];
  incidents?: readonly { fleet: string; losses: readonly Loss[]; rollout: number | null; since: Date }[];
  programs?: readonly { program: HostProgram; version: string; hosts: number }[];
};

export function needsOf({
  rollouts,
  git,
  held,
  depots,
  artifacts,
  withheld = [],
  broken = [],
  losses = [],
  stalls = [],
  silences = [],
  incidents = [],
  programs = [],
}: NeedFacts): Need[] {
  // A fleet's delivery incident replaces the items for its stalled and silent hosts.
  const isAlone = (it: { fleet: string | null }): boolean => !incidents.some(({ fleet }) => fleet === it.fleet);
  const all = [
    ...rollouts.flatMap(needOfRollout),
    ...(git.state === "error" ? [needOfGit(git)] : []),
    ...withheld.map(({ team, message, todo }): Need => ({
      kind: "changes_withheld",
      subject: team,
      fleet: null,
      n: null,
      says: message,
      since: null,
      todo,
    })),
    ...broken.map(needOfBroken),
    ...losses.flatMap(needOfLosses),
    ...incidents.map(needOfIncident),
    ...stalls.filter(isAlone).map(needOfStall),
    ...silences.filter(isAlone).map(needOfSilence),
    ...programs.flatMap(needOfProgram),
    ...held.map(needOfBlocked),
    ...depots.flatMap(needsOfDepot),
    ...artifacts.flatMap(needOfArtifact),
  ];
  return all.toSorted(
    (a, b) =>
      NEED_KINDS.indexOf(a.kind) - NEED_KINDS.indexOf(b.kind) ||
      (a.since?.getTime() ?? 0) - (b.since?.getTime() ?? 0) ||
      (a.subject < b.subject ? -1 : 1),
  );
}

const needOfBroken = ({ fleet, error, since }: BrokenFleet): Need => ({
  kind: "fleet_broken",
  subject: fleet,
  fleet,
  n: null,
  says: brokenText(error),
  since,
  todo: BROKEN_ADVICE,
});

/** Reports only the largest loss. The fleet's page lists the others. */
function needOfLosses(it: FleetLosses & { since: Date }): Need[] {
  const { fleet, remaining, losses, since } = it;
  return losses.slice(0, 1).map((loss) => ({
    kind: remaining === 0 ? "fleet_emptied" : "hosts_lost",
    subject: fleet,
    fleet,
    n: null,
    says: `${lostText(it)}: ${lossText(loss)}`,
    since,
    todo: LOSS_ADVICE[loss.cause],
  }));
}

const needOfStall = ({ fleet, hosts, since }: NonNullable<NeedFacts["stalls"]>[number]): Need => ({
  kind: "not_delivering",
  subject: fleet ?? "unassigned hosts",
  fleet,
  n: null,
  says: `${plural(hosts, "host")} not delivering: an exporter has data and sends none of it`,
  since,
  todo: "read a host's logs, and check the backend's address and credential",
});

const needOfSilence = ({ fleet, hosts, since }: NonNullable<NeedFacts["silences"]>[number]): Need => ({
  kind: "not_receiving",
  subject: fleet ?? "unassigned hosts",
  fleet,
  n: null,
  says: `${plural(hosts, "host")} stopped receiving data`,
  since,
  todo: "check that the senders run and can reach the receivers",
});

const needOfIncident = ({ fleet, losses, rollout, since }: NonNullable<NeedFacts["incidents"]>[number]): Need => ({
  kind: "delivery_stopped",
  subject: fleet,
  fleet,
  n: rollout,
  says: `${stoppedVerb(losses)}${rollout === null ? "" : ` with rollout ${rollout}`}: ${lossesText(losses)}`,
  since,
  todo: incidentAdvice(fleet, losses, rollout),
});

function needOfProgram({ program, version, hosts }: NonNullable<NeedFacts["programs"]>[number]): Need[] {
  const notice = versionNotice(program, version);
  if (notice?.level !== "unsupported") return [];
  const it = { subject: `${program} ${version}`, fleet: null, n: null, since: null };
  return [{ ...it, kind: "unsupported_version", says: notice.message, todo: `upgrade it on ${plural(hosts, "host")}` }];
}

function needOfRollout({
  fleet,
  n,
  state,
  reason,
  since,
  approval,
  wave,
  awaitsPromotion,
}: NeedFacts["rollouts"][number]): Need[] {
  const it = { subject: `${fleet}/${n}`, fleet, n, since };
  if (state === "paused")
    return [
      {
        ...it,
        kind: "rollout_paused",
        says: `paused: ${reason}`,
        todo:
          awaitsPromotion === true
            ? "fix the leading fleet, promote with a reason, or abort"
            : "resume with a reason, retry, roll back or abort",
      },
    ];
  if (state !== "waiting_approval") return [];
  const who = approval === "two_person" ? "two operators" : "one operator";
  const says = `waiting for approval${wave === null ? "" : ` of wave "${wave}"`} (${who})`;
  return [
    {
      ...it,
      kind: "approval",
      says,
      todo: `if status lists no problem, approve the wave: myrctl rollouts approve ${fleet}/${n}`,
    },
  ];
}

/** Covers both a rejected commit and an unreadable repository, for which there is no rejected commit to name. */
function needOfGit({ message, applied, since }: NeedFacts["git"]): Need {
  const kept = applied === null ? "no commit is applied" : `${applied.slice(0, 7)} stays applied`;
  const says = `${withoutKept(message ?? "the newest revision is not applied")}; ${kept}`;
  return {
    kind: "git_error",
    subject: "git",
    fleet: null,
    n: null,
    says,
    since,
    todo: "fix the commit or the access to the repository",
  };
}

const needOfBlocked = ({ fleet, because, at, n }: NeedFacts["held"][number]): Need => ({
  kind: "held",
  subject: fleet,
  fleet,
  n,
  says: `blocked: the desired state is not being rolled out, because ${because}`,
  since: at,
  todo:
    n === null
      ? "choose a version, or change the version in Git"
      : `commit a different change, or remove the cause and retry ${fleet}/${n}`,
});

function needsOfDepot({ nodeId, since, error, badDisks }: NeedFacts["depots"][number]): Need[] {
  const it = { subject: nodeId, fleet: null, n: null, since };
  if (error !== null)
    return [
      {
        ...it,
        kind: "depot_silent",
        says: `unreachable: ${error}`,
        todo: "check that the depot is running and reachable, or remove it",
      },
    ];
  if (badDisks === 0) return [];
  const says = `${badDisks} ${badDisks === 1 ? "disk is" : "disks are"} unhealthy`;
  return [{ ...it, since: null, kind: "depot_disk", says, todo: "check or replace the disk" }];
}

const WORDS: Record<string, { kind: NeedKind; says: string; todo: string }> = {
  lost: {
    kind: "artifact_lost",
    says: "lost: no depot has this artifact, so hosts cannot download it",
    todo: "upload the release again",
  },
  unreachable: {
    kind: "artifact_lost",
    says: "stored only on unreachable depots",
    todo: "restore one of those depots",
  },
  degraded: {
    kind: "artifact_degraded",
    says: "has too few copies",
    todo: "restore the unreachable depots, or add a depot",
  },
};

function needOfArtifact({ name, word, since }: NeedFacts["artifacts"][number]): Need[] {
  const known = WORDS[word];
  return known === undefined ? [] : [{ ...known, subject: name, fleet: null, n: null, since }];
}
