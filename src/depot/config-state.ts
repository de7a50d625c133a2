/**
 * The depot's applied configuration. A caller that changes it must hold `configLock` exclusively, so that no artifact
 * is committed or deleted meanwhile.
 */
import type { DepotConfig, Peers } from "../domain/depot/config.ts";
import { droppedPins, pinsAfter, NO_PINS, type Pins, type DeclaredPins } from "../domain/depot/pins.ts";
import {
  checkDepotConfig,
  type StoredConfig,
  type ConfigVerdict,
  type ProposedConfig,
} from "../domain/depot/check-config.ts";
import { failure, Failure, type DetailOf, type ErrorCode } from "../domain/errors.ts";
import { loadLedger, saveEpoch, saveLedger, type LedgerEntry, type LedgerState } from "./disk/config-ledger.ts";
import type { Disk } from "./disk/disk.ts";
import { artifactNames } from "./disk/disk-store.ts";
import type { Wanted } from "./reconciler.ts";
import { setDigest } from "./wire.ts";

export type InForce = { entry: LedgerEntry; wants: ReadonlySet<string>; sizes: ReadonlyMap<string, number> };
type Log = (message: string, fields: object) => void;

export class ConfigState {
  readonly #disks: readonly Disk[];
  readonly #log: Log;
  #ledger: LedgerState = { kind: "none" };
  #inForce: InForce | undefined;
  #pins: Pins = NO_PINS;
  #hasFiles = false;
  /** Disks that lack the applied configuration, after a kill, a full disk or damage. */
  #behind = new Set<Disk>();

  constructor(disks: readonly Disk[], log: Log) {
    this.#disks = disks;
    this.#log = log;
  }

  /** Loads the configuration from the disks, and updates those that are behind. */
  async load(): Promise<void> {
    const { state, pins, behind, doubts } = await loadLedger(this.#disks);
    if (doubts.length > 0) this.#log("cannot read the configuration on some disks", { doubts });
    this.#ledger = state;
    this.#pins = pins;
    this.#hasFiles = await anyFiles(this.#healthy());
    if (state.kind !== "known") return;
    // After a kill between the two writes, a disk's pins are newer than its configuration. Keep both sets of pins until
    // the next configuration arrives.
    this.#publish({ ...state.entry, held: [...new Set([...state.entry.held, ...pins.held])].sort() });
    this.#behind = new Set(behind);
    await this.catchUp();
  }

  isBehind(): boolean {
    return this.#healthy().some((disk) => this.#behind.has(disk));
  }

  /**
   * Writes the applied configuration to the disks that lack it, so that it does not depend on one disk. Disks that
   * fail are retried next time.
   */
  async catchUp(): Promise<void> {
    const disks = this.#healthy().filter((disk) => this.#behind.has(disk));
    if (disks.length === 0 || this.#inForce === undefined) return;
    for (const disk of await saveLedger(disks, this.#inForce.entry)) this.#behind.delete(disk);
  }

  /** Applies a full configuration and returns whether anything changed. Throws if it is refused. */
  async replace(next: DepotConfig & { digest: string }, peers: Peers): Promise<boolean> {
    const judged = this.#judge(next);
    const { epoch, generation, digest, artifacts, sizes } = next;
    const said: DeclaredPins = { ...next, artifacts: new Set(artifacts) };
    const dropped = droppedPins(this.#pins, said);
    if (dropped.length > 0)
      throw failure("depot_held", { digests: dropped.slice(0, 5).join(", "), count: dropped.length });
    const { held } = pinsAfter(this.#pins, said);
    const heldDigest = next.held === undefined ? this.#inForce?.entry.heldDigest : setDigest(next.held);
    if (judged.do === "keep") return this.#keep(peers, { held, heldDigest });
    await this.#save({
      epoch,
      generation,
      digest,
      artifacts,
      peers,
      sizes,
      keepUpTo: judged.keepUpTo,
      held,
      heldDigest,
    });
    return true;
  }

  /** Confirms by digest that the depot already has this configuration. */
  async confirm(next: ProposedConfig, peers: Peers): Promise<void> {
    const needsAll = this.#judge(next).do === "accept";
    const { heldDigest } = next;
    if (needsAll || (heldDigest !== undefined && heldDigest !== this.#inForce?.entry.heldDigest))
      throw failure("depot_config_needed", undefined);
    await this.#keep(peers);
  }

  /**
   * An operator confirms that these files belong to this installation. Deletions are allowed from now on, and the
   * `released` artifacts are unpinned.
   */
  async adopt(epoch: string, released: readonly string[]): Promise<void> {
    const held = this.#pins.held.filter((sha256) => !released.includes(sha256));
    if (this.#ledger.kind === "known") {
      const { entry } = this.#ledger;
      if (entry.epoch !== epoch) throw failure("depot_epoch", { sent: epoch, current: entry.epoch });
      await this.#save({ ...entry, keepUpTo: undefined, held });
    } else {
      this.#pins = { ...this.#pins, held };
      await saveEpoch(this.#healthy(), epoch, this.#pins);
      this.#ledger = { ...this.#ledger, epoch };
    }
  }

  /**
   * Handles a recovered disk: uses its configuration if newer, rejects another installation's disk, and writes ours to
   * an empty one.
   */
  async meet(disk: Disk): Promise<void> {
    if (this.#inForce === undefined) return this.load();
    const { entry } = this.#inForce;
    const { state } = await loadLedger([disk]);
    const theirs = state.kind === "known" ? state.entry.epoch : state.epoch;
    if (theirs !== undefined && theirs !== entry.epoch)
      disk.eject(`the disk belongs to another installation (${theirs})`);
    else if (state.kind === "known" && state.entry.generation > entry.generation) await this.#save(state.entry);
    else {
      this.#behind.add(disk);
      await this.catchUp();
    }
  }

  /** The applied configuration, or undefined if the depot never had one. Throws while it is unreadable. */
  inForce(): InForce | undefined {
    if (this.#ledger.kind === "unreadable") throw failure("depot_config_unreadable", { path: this.#ledger.path });
    return this.#inForce;
  }

  trusted(): InForce {
    const inForce = this.inForce();
    if (inForce === undefined) throw failure("depot_no_config", undefined);
    return inForce;
  }

  /** The desired artifacts, for the reconciler. Undefined if the configuration is missing or unreadable. */
  wanted(): Wanted | undefined {
    if (this.#ledger.kind !== "known" || this.#inForce === undefined) return undefined;
    const { entry, wants, sizes } = this.#inForce;
    return {
      wants: (sha256) => wants.has(sha256),
      all: () => wants,
      sizeOf: (sha256) => sizes.get(sha256),
      mayDelete: entry.keepUpTo === undefined || entry.generation > entry.keepUpTo,
    };
  }

  #healthy(): Disk[] {
    return this.#disks.filter((disk) => disk.failure() === undefined);
  }

  #judge(next: ProposedConfig): Exclude<ConfigVerdict, { do: "refuse" }> {
    const judged = checkDepotConfig(this.#held(), next);
    if (judged.do !== "refuse") return judged;
    throw new Failure<ErrorCode>(judged.code, judged.detail as unknown as DetailOf<ErrorCode>);
  }

  #held(): StoredConfig {
    const ledger = this.#ledger;
    if (ledger.kind === "known") return { kind: "known", ...ledger.entry };
    if (ledger.kind === "none") return { kind: "none", hasFiles: this.#hasFiles, epoch: ledger.epoch };
    return { kind: "unreadable", path: ledger.path, epoch: ledger.epoch };
  }

  /** Updates peers and pins while the artifact set is unchanged. */
  async #keep(peers: Peers, pins: Partial<LedgerEntry> = {}): Promise<false> {
    const { entry } = this.trusted();
    const next = { ...entry, ...pins, peers };
    const isSame = sameList(entry.peers, peers) && sameList(entry.held, next.held);
    if (!isSame || entry.heldDigest !== next.heldDigest) await this.#save(next);
    return false;
  }

  /** Applies the configuration only after it is durable on at least one disk. */
  async #save(entry: LedgerEntry): Promise<void> {
    const targets = this.#healthy();
    if (targets.length === 0) throw failure("depot_no_disk", undefined);
    const durable = await saveLedger(targets, entry);
    if (durable.length === 0)
      throw failure("depot_io", { message: "the configuration could not be written to any disk" });
    this.#behind = new Set(this.#disks.filter((disk) => !durable.includes(disk)));
    this.#publish(entry);
  }

  #publish(entry: LedgerEntry): void {
    this.#ledger = { kind: "known", entry };
    this.#pins = entry;
    const sizes = entry.artifacts.map((sha256, i) => [sha256, entry.sizes?.[i]] as const);
    this.#inForce = {
      entry,
      wants: new Set(entry.artifacts),
      sizes: new Map(sizes.flatMap(([sha256, size]) => (size === undefined ? [] : [[sha256, size] as const]))),
    };
  }
}

const sameList = (a: readonly string[], b: readonly string[]): boolean =>
  a.length === b.length && a.every((item, i) => item === b[i]);

async function anyFiles(disks: readonly Disk[]): Promise<boolean> {
  for (const disk of disks) {
    const names = await disk.run("list", (fs) => fs.list(disk.artifacts));
    if (artifactNames(names).length > 0) return true;
  }
  return false;
}
