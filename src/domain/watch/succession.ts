/**
 * A collector with only the `opamp` extension has a new instance UID at every start. These rules find the row of its
 * earlier process, so that a restart neither adds a host nor leaves one behind.
 */
import type { AgentKind } from "../agents/classify.ts";
import { isOwnPort } from "./inputs.ts";

/** The properties that, together with the host name, identify a collector across restarts. */
export type Identity = {
  serviceName: string;
  /** Pods of two namespaces may have the same name. Empty outside Kubernetes. */
  namespace: string;
  credential: string;
  hostCredential: string | null;
  /** `inputsOf`, as digests except for ports. Null if the collector has reported no readable configuration to this release. */
  inputs: readonly string[] | null;
};
export type Newcomer = Identity & { version: string; succeeds: readonly string[] };
export type Namesake = Identity & {
  uid: string;
  version: string;
  isConnected: boolean;
  firstSeenMs: number;
  lastSeenMs: number;
};

/** A UID belongs to its credential. A collector with another one gets a new row: see `pairSuccessions`. */
const isSameCollector = (earlier: Identity, later: Identity, succeeds: readonly string[] = []): boolean =>
  earlier.serviceName === later.serviceName &&
  earlier.namespace === later.namespace &&
  earlier.hostCredential === later.hostCredential &&
  (earlier.credential === later.credential || succeeds.includes(earlier.credential)) &&
  (earlier.inputs === null || sharesInput(earlier, later));

const sharesInput = (earlier: Identity, later: Identity): boolean =>
  earlier.inputs?.some((input) => later.inputs?.includes(input)) === true;

/**
 * The watched hosts of the same name that may be earlier processes of the new agent, most likely first. The new agent
 * can take over such a row only once it is offline. A newer row may be that of a failed second start.
 */
export const candidatesFor = (newcomer: Newcomer, namesakes: readonly Namesake[]): Namesake[] =>
  namesakes
    .filter((it) => isSameCollector(it, newcomer, newcomer.succeeds))
    .toSorted(
      (a, b) =>
        Number(b.version === newcomer.version) - Number(a.version === newcomer.version) ||
        a.firstSeenMs - b.firstSeenMs,
    );

/** An offline watched host, and an agent of the same host name that was first seen after it was last seen. */
export type Succession = {
  earlier: Identity & { uid: string; version: string };
  later: Identity & { uid: string; version: string; kind: AgentKind; succeeds: readonly string[] };
  /** Whether both have connected from one network address. */
  sharesAddress: boolean;
  /** The time from the disconnect of `earlier` to the first contact of `later`. Negative if both seemed connected. */
  gapMs: number;
};

/** A dead connection is noticed within this time. Collectors that were connected together for longer are two. */
const MAX_OVERLAP_MS = 5 * 60_000;

/**
 * A new snippet brings a new token, and the one for Kubernetes adds the namespace. A configuration can set the service
 * name. A managed collector reports no inputs, and takes over from whichever collector its host had.
 */
function isSuccessor({ earlier, later, gapMs, sharesAddress }: Succession): boolean {
  // Anyone can claim a host name, so an unrelated token needs more evidence that this is the same machine.
  if (!sharesAddress && ![later.credential, ...later.succeeds].includes(earlier.credential)) return false;
  const fitsNamespace = earlier.namespace === later.namespace || earlier.namespace === "" || later.namespace === "";
  if (!fitsNamespace || gapMs < -MAX_OVERLAP_MS) return false;
  if (later.kind !== "watched") return later.kind === "collector";
  const isReconfigured = earlier.hostCredential === later.hostCredential && sharesInput(earlier, later);
  return isReconfigured || isSameCollector(earlier, later);
}

const changesOf = ({ earlier, later }: Succession): number =>
  2 * Number(earlier.serviceName !== later.serviceName) + Number(earlier.version !== later.version);

/**
 * Pairs earlier and later rows that were not matched at connection time: the earlier process still seemed connected,
 * the collector has a new snippet, or the host has since been enrolled. `found` is ordered by time, and the result must
 * be applied in its order. Each agent succeeds at most one other, so two collectors of one host stay two.
 */
export function pairSuccessions(found: readonly Succession[]): { from: string; to: string }[] {
  const [ended, continuing] = [new Set<string>(), new Set<string>()];
  return found
    .toSorted((a, b) => changesOf(a) - changesOf(b))
    .flatMap((succession) => {
      const { earlier, later } = succession;
      const isTaken = ended.has(earlier.uid) || ended.has(later.uid) || continuing.has(later.uid);
      if (isTaken || !isSuccessor(succession)) return [];
      ended.add(earlier.uid);
      continuing.add(later.uid);
      return [{ from: earlier.uid, to: later.uid }];
    });
}

/** An offline watched host, how long its last connection lasted, and a connected namesake that has lasted longer. */
export type Leftover = { offline: Identity & { uid: string }; connectedMs: number; running: Identity };

/** A collector connects before it starts its receivers, so a failed start leaves a row. */
export const FAILED_START_MS = 10_000;

/** Whether the row is that of a second start of the running collector, which failed because its port was taken. */
export const isFailedCopy = ({ offline, connectedMs, running }: Leftover): boolean =>
  connectedMs < FAILED_START_MS &&
  isSameCollector({ ...offline, inputs: offline.inputs?.filter(isOwnPort) ?? null }, running) &&
  running.inputs !== null;

/** How long an offline watched host stays listed. A deleted pod or container never returns under its name. */
export const FORGET_WATCHED_MS = { container: 30_000, machine: 24 * 3_600_000 };
export const POD_ATTRIBUTE = "k8s.pod.name";
/** The default host name of a Docker or podman container. */
export const CONTAINER_NAME = "^[0-9a-f]{12}$";
