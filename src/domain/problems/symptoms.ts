/** What is wrong on each host, without what only follows from something else on that host. */
import { isCrashLoop, type TrackedRestarts } from "../agents/collector-restarts.ts";
import { typeOf } from "../collector/id.ts";
import { causeOfError } from "../data-flow/describe/error-causes.ts";
import type { Part } from "../flow-graph/structure.ts";
import { FLOW_TIMING } from "../data-flow/summary.ts";
import { LINGERS_MS, type Trouble } from "../data-flow/troubles.ts";
import { fullDiskText, isBlockedBy } from "../diagnostics/reference-check.ts";
import type { FullDisk } from "../diagnostics/wire.ts";
import { isTargetCode, textOfCode } from "../explain/explain-advice.ts";
import { refusalText, type Refusal } from "../explain/explain-outage.ts";
import type { Host, SymptomKind } from "./problem.ts";

/** Each time is null unless the host is in that state. */
export type HostFacts = Host & {
  fleet: string | null;
  /** The hash of the configuration that it runs. */
  config: string | null;
  isUnassigned: boolean;
  /** It is being updated, or is new, so its collector may be restarting. */
  isStarting: boolean;
  offlineMs: number | null;
  /** The rollout that waits for it while it is offline. */
  awaitedBy?: number | null;
  refusal: Refusal | null;
  /** The collector's own error, which can be empty. */
  unhealthy: string | null;
  unhealthyMs: number | null;
  unresponsiveMs: number | null;
  restarts: TrackedRestarts | null;
  silentMs: number | null;
  stall: { sinceMs: number; atMs: number } | null;
  reportMs: number | null;
  troubles: Record<string, Trouble> | null;
  renderError: string | null;
  /** Why its latest update failed, if it still lacks its desired state. */
  failure: string | null;
  leftCode: string | null;
  leftNote: string;
  drift: string[] | null;
  fullDisk?: FullDisk | null;
};

/** Symptoms of one `kind` and `cause` are one problem. `note` is the host's own detail. */
export type Symptom = {
  host: HostFacts;
  kind: SymptomKind;
  cause: string;
  sinceMs: number | null;
  note?: string;
  trouble?: Trouble;
  /** The failing exporter, for the hosts whose configuration was read. */
  exporter?: Part | undefined;
  /** The symptom of the host that the exporter sends to. */
  gateway?: Symptom | undefined;
};

export function symptomsOf(host: HostFacts, nowMs: number): Symptom[] {
  const disk = ofDisk(host);
  if (host.offlineMs === null) return [...ofCollector(host, nowMs), ...disk, ...ofDesiredState(host)];
  const at = { host, cause: host.refusal ?? "", sinceMs: host.offlineMs };
  if (host.refusal !== null) return [{ ...at, kind: "host_refused", note: refusalText(host.refusal, null) }];
  // The updater is connected, and the supervisor cannot start.
  if (host.fullDisk?.blocks === "rollbacks") return disk;
  return host.isStarting && nowMs - host.offlineMs < FLOW_TIMING.restEveryMs ? [] : [{ ...at, kind: "host_offline" }];
}

function ofDisk(host: HostFacts): Symptom[] {
  if (host.fullDisk == null) return [];
  const note = fullDiskText(host.fullDisk) + (host.offlineMs === null ? "" : ", and the collector is offline");
  return [{ host, kind: "host_disk_full", cause: host.fleet ?? "", sinceMs: null, note }];
}

/** A receiver may poll its files rarely. */
const UNREAD_MS = 110_000;

function isCurrent(
  { is, atMs, sinceMs, site, share }: Trouble,
  { reportMs, stall }: HostFacts,
  nowMs: number,
): boolean {
  if (reportMs === null || nowMs - reportMs > FLOW_TIMING.staleAfterMs) return false;
  if (is === "unread") return atMs === reportMs && atMs - sinceMs >= UNREAD_MS;
  if (is === "complaint") return atMs - sinceMs >= 45_000 && reportMs - atMs < LINGERS_MS.complaint;
  const isStall = stall !== null && site.kind === "exporter" && share === 1 && atMs >= stall.atMs - LINGERS_MS.failure;
  return isStall || (is !== "waiting" && reportMs - atMs < LINGERS_MS.failure);
}

/** The supervisor names the exit code, which tells a failed start from a kill. */
function ofCrashLoop(host: HostFacts, { count, loop }: TrackedRestarts): Symptom {
  const exit = /exit code=-?\d+/.exec(host.unhealthy ?? "")?.[0] ?? "";
  const note = `${count} unexpected restarts in the last hour${exit && `, the last with ${exit.replace("=", " ")}`}`;
  return { host, kind: "host_crashing", cause: host.fleet ?? "", sinceMs: loop.sinceMs, note };
}

function ofCollector(host: HostFacts, nowMs: number): Symptom[] {
  const plain = (kind: SymptomKind, sinceMs: number | null, note = ""): Symptom[] => [
    { host, kind, cause: host.fleet ?? "", sinceMs, note },
  ];
  const troubles = Object.values(host.troubles ?? {}).filter((it) => isCurrent(it, host, nowMs));
  const as = (kind: SymptomKind, own: readonly Trouble[]): Symptom[] =>
    own.map((trouble) => ({
      host,
      kind,
      trouble,
      sinceMs: trouble.sinceMs,
      cause: `${host.fleet} ${trouble.site.kind} ${trouble.limiter ?? trouble.site.id}`,
    }));
  const at = (kind: string): Trouble[] =>
    troubles.filter((it) => it.is !== "complaint" && it.is !== "unread" && it.site.kind === kind);
  const complaints = troubles.filter((it) => it.is === "complaint");
  // A failing exporter makes receivers refuse data, and every component before it complain.
  const unrelated = complaints.filter(
    (it) =>
      it.complaint?.type === "denied" ||
      (it.site.kind === "receiver" && causeOfError(it.site, it.error ?? "") !== undefined),
  );
  const counted = [
    ...as("export_failing", at("exporter")),
    ...as("data_dropped", at("processor")),
    ...as("data_refused", at("exporter").length === 0 ? at("receiver") : []),
  ];
  if (counted.length > 0) return [...counted, ...as("component_complains", unrelated)];
  if (host.restarts !== null && !host.isStarting && isCrashLoop(host.restarts, nowMs))
    return [ofCrashLoop(host, host.restarts)];
  if (host.unhealthy !== null) return host.isStarting ? [] : plain("host_unhealthy", host.unhealthyMs, host.unhealthy);
  if (host.unresponsiveMs !== null) return plain("host_unresponsive", host.unresponsiveMs);
  // An older server has stored the report.
  if (host.stall !== null && host.stall.atMs === host.reportMs) return plain("export_failing", host.stall.sinceMs);
  if (host.silentMs !== null) return plain("host_silent", host.silentMs, complaints[0]?.error ?? "");
  const named = complaints.filter(({ site }) => site.id !== null);
  const unread = troubles.filter((it) => it.is === "unread");
  return [...as("data_dropped", unread), ...as("component_complains", named.length > 0 ? named : complaints)];
}

function ofDesiredState(host: HostFacts): Symptom[] {
  const { fleet, renderError, failure, leftCode, leftNote, drift } = host;
  const as = (kind: SymptomKind, note: string, cause = fleet ?? ""): Symptom[] => [
    { host, kind, cause, sinceMs: null, note },
  ];
  if (host.isUnassigned) return as("host_unassigned", "");
  if (renderError !== null) return as("render_failed", renderError);
  // A blocked fleet has an entry of its own, and so has a full disk, which would make a retry fail.
  if (leftCode !== "held" && failure !== null)
    return isBlockedBy(host.fullDisk, "change") ? [] : as("update_failed", failure);
  if (leftCode !== "held" && isTargetCode(leftCode) && textOfCode(leftCode, leftNote).todo !== null)
    return as("update_skipped", textOfCode(leftCode, leftNote).says, leftCode);
  return drift?.length ? as("host_drifted", `differs in ${drift.slice(0, 3).join(", ")}`) : [];
}

const addressIn = (error: string): string | undefined =>
  /https?:\/\/([^\s/]+)|dial tcp:? (?:lookup )?(\S+)/.exec(error)?.slice(1).join("");

/** A host whose configuration was not read counts with one that was. */
export function exportersOf(all: readonly Symptom[]): (it: Symptom) => Part | undefined {
  const read = new Map(all.flatMap((it) => (it.exporter ? [[it.cause, it.exporter] as const] : [])));
  return (it) => it.exporter ?? read.get(it.cause);
}

const typeIn = ({ trouble }: Symptom): string => typeOf(trouble?.site.id ?? "");

/** One error of one destination is one cause in all fleets. A host that reports no error counts with one that does. */
function groupFailures(all: readonly Symptom[]): Map<string, Symptom[]> {
  const exporterOf = exportersOf(all);
  const texts = new Set(all.map(({ trouble }) => trouble?.error ?? ""));
  // Fleets have different names for their exporters.
  const errors = new Map(Array.from(texts, (it) => [it, causeOfError({ kind: "exporter", id: null }, it)?.headline]));
  const errorOf = ({ trouble }: Symptom): string | undefined => errors.get(trouble?.error ?? "");
  const examples = new Map(all.flatMap((it) => (errorOf(it) ? [[it.cause, it] as const] : [])));
  const told = (it: Symptom): Symptom => (errorOf(it) ? it : (examples.get(it.cause) ?? it));
  const placeOf = (it: Symptom): string => {
    const place = exporterOf(it)?.endpoints.join() ?? "";
    // A variable may lead elsewhere on other hosts.
    return place === "" || place.includes("${") ? (addressIn(told(it).trouble?.error ?? "") ?? it.cause) : place;
  };
  const groups = new Map<string, Symptom[]>();
  for (const own of Map.groupBy(all, placeOf).values()) {
    const usual = own.find(errorOf);
    // Another type of exporter, with an error of its own, speaks another protocol.
    const isApart = (it: Symptom): boolean => Boolean(it.trouble?.error) && typeIn(it) !== typeIn(usual ?? it);
    for (const same of Map.groupBy(
      own,
      (it) => errorOf(it) ?? (usual && !isApart(it) ? errorOf(usual) : ""),
    ).values()) {
      // An endpoint can be secret, so it is no part of the ID.
      const id = `export_failing ${same.map(({ cause }) => cause).toSorted()[0]}`;
      groups.set(groups.has(id) ? `${id} ${groups.size}` : id, same);
    }
  }
  return groups;
}

export function groupSymptoms(all: readonly Symptom[]): Map<string, Symptom[]> {
  const { failing = [], others = [] } = Object.groupBy(all, (it) =>
    it.kind === "export_failing" ? "failing" : "others",
  );
  return new Map([...groupFailures(failing), ...Map.groupBy(others, (it) => `${it.kind} ${it.cause}`)]);
}

/** Unread lines are a loss only if no file receiver filters or joins lines. Its complaint then says why. */
export function withFileReceivers(all: readonly Symptom[], partsOf: (it: Symptom) => readonly Part[]): Symptom[] {
  const explaining = new Set<Symptom>();
  const complaints = Map.groupBy(
    all.filter(({ kind }) => kind === "component_complains"),
    ({ host }) => host,
  );
  const placed = all.flatMap((it): Symptom | [] => {
    if (it.trouble?.is !== "unread") return it;
    const readers = partsOf(it).filter(({ keepsLines }) => keepsLines !== undefined);
    if (readers[0] === undefined || !readers.every(({ keepsLines }) => keepsLines)) return [];
    const own = complaints.get(it.host)?.filter((one) => readers.some(({ id }) => id === one.trouble?.site.id)) ?? [];
    for (const one of own) explaining.add(one);
    const { error = null, site = { id: readers[0].id } } = own[0]?.trouble ?? {};
    return { ...it, trouble: { ...it.trouble, site: { ...it.trouble.site, id: site.id }, error } };
  });
  return placed.filter((it) => !explaining.has(it));
}
