/** A depot's report on its configuration, copies, disks and current activity. */
import type { DepotConfig } from "../domain/depot/config.ts";
import { copiesOn, packCopies } from "../domain/depot/copy-bits.ts";
import type { NodeStatus } from "../domain/depot/node-status.ts";
import { failure } from "../domain/errors.ts";
import type { ConfigState, InForce } from "./config-state.ts";
import type { DiskStore } from "./disk/disk-store.ts";
import type { Findings } from "./findings.ts";
import type { Scrub } from "./scrub.ts";
import type { Transfers } from "./transfer/transfers.ts";
import type { DepotBits, DepotList } from "./wire.ts";

export type Report = {
  /** The applied configuration, or undefined if the node never had one. */
  config(): DepotConfig | undefined;
  /** The number of copies of each configured artifact, and the generation at which they were counted. */
  list(): Promise<DepotList>;
  /** Like `list`, packed as bits. Fails with `depot_set` if `digest` is not that of the configured set. */
  listBits(digest: string): Promise<DepotBits>;
  /** Works without a trusted configuration too. Finished transfers are left out, to limit the size. */
  status(): Promise<NodeStatus>;
  /** The number of quarantined copies. */
  quarantined(): Promise<number>;
};
type Parts = { store: DiskStore; state: ConfigState; transfers: Transfers; scrub: Scrub; findings: Findings };

export const createReport = ({ store, state, transfers, scrub, findings }: Parts): Report => ({
  config: () => {
    const entry = state.inForce()?.entry;
    if (entry === undefined) return undefined;
    const { epoch, generation, artifacts, held } = entry;
    return { epoch, generation, artifacts, ...(held.length > 0 && { held }) };
  },
  list: async () => ({ ...(await listNode(store, state.trusted())), findings: findings.mark() }),
  listBits: async (digest) => ({ ...(await bitsOf(store, state.trusted(), digest)), findings: findings.mark() }),
  status: async () => ({
    ...(await statusOf(store, state)),
    disks: await disksOf(store),
    transfers: transfers.running().map(({ sha256, bytes }) => ({ sha256, bytes })),
    scrub: scrub.status(),
    findings: { ...findings.mark(), recent: findings.recent() },
  }),
  quarantined: () => quarantinedOn(store),
});

async function quarantinedOn(store: DiskStore): Promise<number> {
  const names = store.healthy().map((disk) => disk.run("list", (fs) => fs.list(disk.quarantine)).catch(() => []));
  return (await Promise.all(names)).flat().length;
}

/** Lists the files against one snapshot of the configuration, so that the result belongs to one generation. */
async function listNode(store: DiskStore, { entry, sizes }: InForce): Promise<DepotList> {
  const list: Record<string, number> = {};
  for (const sha256 of entry.artifacts) {
    const copies = await store.copies(sha256, sizes.get(sha256));
    if (copies.length > 0) list[sha256] = copies.length;
  }
  return { epoch: entry.epoch, generation: entry.generation, list, disks: await disksOf(store) };
}

/** `all` means every healthy disk: a failed disk is no reason to send a copy again. */
async function bitsOf(store: DiskStore, inForce: InForce, digest: string): Promise<DepotBits> {
  const { artifacts, digest: current, generation } = inForce.entry;
  if (digest !== current) throw failure("depot_set", { sent: digest, current, generation });
  const { list, ...said } = await listNode(store, inForce);
  const copies = artifacts.map((sha256) => copiesOn(list[sha256] ?? 0, store.healthy().length));
  return { ...said, bits: Buffer.from(packCopies(copies)).toString("base64") };
}

const disksOf = (store: DiskStore): Promise<DepotList["disks"]> =>
  Promise.all(
    store.disks.map(async (disk) => ({
      path: disk.path,
      state: disk.failure() ?? "ok",
      freeBytes: await disk.run("free", (fs) => fs.freeBytes(disk.path)).catch(() => null),
    })),
  );

/** Counts the desired artifacts that are on all disks, on some, and on none. */
async function statusOf(store: DiskStore, state: ConfigState): Promise<Pick<NodeStatus, "config" | "problem">> {
  let inForce: InForce | undefined;
  try {
    inForce = state.inForce();
  } catch (error) {
    return { config: null, problem: error instanceof Error ? error.message : String(error) };
  }
  if (inForce === undefined) return { config: null, problem: null };
  const { list, generation } = await listNode(store, inForce);
  const copies = inForce.entry.artifacts.map((sha256) => list[sha256] ?? 0);
  const complete = copies.filter((count) => count === store.disks.length).length;
  const missing = copies.filter((count) => count === 0).length;
  const wanted = copies.length;
  return { config: { generation, wanted, complete, partial: wanted - complete - missing, missing }, problem: null };
}
