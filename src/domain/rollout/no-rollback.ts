/** Holds a rollout before it changes the version of a host that could not be rolled back, until a user accepts that. */
import { platformText, type ArtifactRef } from "../artifact/asset.ts";
import { nextFetchStep, ROLLBACK_FETCH, type RollbackFetch } from "../artifact/rollback-fetch.ts";
import { plural } from "../plural.ts";
import { printableName } from "../explain/describe-headline.ts";
import type { GateVerdict } from "./verdict.ts";

/** The pending hosts that run one build, of which the server has no archive. */
export type OneWayHosts = Pick<RollbackFetch, "askedAt" | "progressAt"> & {
  build: ArtifactRef;
  count: number;
  /** When the first of them that is connected and in the open wave became a target. Null if there is none. */
  dueSinceMs: number | null;
};

const NAMED_BUILDS = 3;
const FETCH_POLL_MS = 2_000;

/** A hold is not lifted while the server asks the source again, because that would notify users each time. */
export function decideOnOneWayHosts(groups: readonly OneWayHosts[], isHeld: boolean, now: Date): GateVerdict {
  const due = groups.filter(({ dueSinceMs }) => dueSinceMs !== null);
  if (due.length === 0) return { is: "pass" };
  if (!isHeld && due.some((it) => mayStillArrive(it, now)))
    return { is: "wait", untilMs: now.getTime() + FETCH_POLL_MS };
  return { is: "hold", reason: describeOneWayHosts(groups) };
}

/** The archive of a host that has just joined is requested after the host was planned. */
const mayStillArrive = (it: OneWayHosts, now: Date): boolean =>
  it.askedAt === null
    ? now.getTime() - (it.dueSinceMs ?? 0) < ROLLBACK_FETCH.silenceMs
    : nextFetchStep({ ...it, archive: "missing" }, it.askedAt, now) === "wait";

function describeOneWayHosts(groups: readonly OneWayHosts[]): string {
  const hosts = groups.reduce((sum, { count }) => sum + count, 0);
  const builds = [...new Set(groups.map(({ build }) => printableName(`${build.version} ${platformText(build)}`)))];
  const more = builds.length > NAMED_BUILDS ? ` and ${builds.length - NAMED_BUILDS} more` : "";
  return (
    `the server has no signed archive of ${builds.slice(0, NAMED_BUILDS).join(", ")}${more}, which ${plural(hosts, "host runs", "hosts run")} now; ` +
    "upload that release with myrctl artifacts upload, or resume with a reason to update without a rollback"
  );
}
