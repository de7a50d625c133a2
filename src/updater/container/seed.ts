/**
 * Activates the image's collector when `decideSeed` says so, with the same journal, markers and health check as an
 * attempt. After a kill at any point, the next start brings the volume to the old or the new version. A seed that
 * does not become healthy is rolled back and remembered by its hash.
 */
import { randomBytes } from "node:crypto";
import { join } from "node:path";
import { decideSeed, type Collector, type ImagePrecedence } from "../../domain/updater/image-seed.ts";
import { asStepError, StepError } from "../../domain/updater/step-error.ts";
import type { AttemptJournal } from "../recovery/attempt-journal.ts";
import type { StagedBinary } from "../install/install-deps.ts";
import { STAGING_PREFIX } from "../disk/layout.ts";
import { preflight } from "../install/preflight.ts";
import { discard } from "../install/run-attempt.ts";
import { clearJournal, placeVersion, rollBack, swap, type SwapWatch } from "../install/swap.ts";
import { imageBinary, readImage, type ImageDeps } from "./image.ts";

export type SeedDeps = ImageDeps & {
  precedence: ImagePrecedence;
  /** The volume is empty, and the collector has already been started from the image. */
  runsFromImage: boolean;
};

export type Seeding =
  | { do: "kept"; because: string }
  | { do: "seeded"; version: string }
  /** The volume is unchanged or was rolled back. If `restored` is false, the error says why not. */
  | { do: "failed"; error: string; restored: boolean };
/** `imageVersion` is undefined when the image has no collector that can be used. */
export type SeedOutcome = { imageVersion: string | undefined; seeding: Seeding };

/**
 * Leaves the volume on the image's version or the previous one; a broken image never stops the installed version from
 * running. Run recovery first. Throws only if `signal` is aborted, and then keeps the journal.
 */
export async function seedFromImage(deps: SeedDeps, signal: AbortSignal): Promise<SeedOutcome> {
  const { host, memory } = deps;
  let image: Collector | undefined;
  try {
    image = await readImage(deps);
    const active = await host.layout.active();
    const known = await memory.of(image.binarySha256);
    const { minimumVersion } = host.policy;
    const history = known?.history ?? "new";
    const decision = decideSeed({ image, active, precedence: deps.precedence, minimumVersion, history });
    host.log.info({ image: image.version, active: active?.version, ...decision }, "evaluated the image's collector");
    if (decision.do === "seed") return { imageVersion: image.version, seeding: await seed(image, deps, signal) };
    if (active?.binarySha256 === image.binarySha256 && history !== "ran") await memory.note(image, "ran");
    return { imageVersion: image.version, seeding: { do: "kept", because: decision.because } };
  } catch (error) {
    signal.throwIfAborted();
    const { message } = asStepError(error, "installing");
    host.log.error({ error: message }, "the image's collector cannot be used");
    return { imageVersion: image?.version, seeding: { do: "failed", error: message, restored: true } };
  }
}

/** Tracks the swap's progress, which determines what to undo. */
class Watch implements SwapWatch {
  stopped = false;
  private stepsDone = 0;
  private readonly signal: AbortSignal;
  constructor(signal: AbortSignal) {
    this.signal = signal;
  }
  /** True once the version is activated, started and healthy. Nothing is rolled back after that. */
  get healthy(): boolean {
    return this.stepsDone >= 3;
  }
  stopping(): void {
    this.signal.throwIfAborted();
    this.stopped = true;
  }
  async stepDone(): Promise<void> {
    this.stepsDone++;
  }
}

async function seed(image: Collector, deps: SeedDeps, signal: AbortSignal): Promise<Seeding> {
  const { host, memory } = deps;
  const before = { versions: await host.layout.installed(), journal: await host.journal.read() };
  const watch = new Watch(signal);
  try {
    const staged = await stage(image, deps);
    await (deps.runsFromImage ? activateCopy(staged, deps) : swap(staged, watch, host, signal));
  } catch (error) {
    signal.throwIfAborted();
    if (!watch.healthy) {
      const { message } = asStepError(error, watch.stopped ? "health_check" : "installing");
      host.log.error({ version: image.version, error: message }, "the image's collector failed");
      if (watch.stopped) return await takeBack(image, message, deps, signal);
      await undo(image, before, deps);
      return { do: "failed", error: message, restored: true };
    }
    host.log.error({ error: String(error) }, "cleanup after seeding failed"); // the next start retries
  }
  await memory.note(image, "ran");
  return { do: "seeded", version: image.version };
}

/** The same bytes already run and there is no rollback target, so this needs no restart, journal or health check. */
async function activateCopy(staged: StagedBinary, { host }: SeedDeps): Promise<void> {
  await placeVersion(staged, "", host);
  await host.layout.activate(staged.version);
}

/** Copies the image's binary to a staging folder and runs the preflight on it. Changes nothing else on the volume. */
async function stage(image: Collector, deps: SeedDeps): Promise<StagedBinary> {
  const { files, layout, clock, log, preflight: checks } = deps.host;
  const folder = join(layout.versions, `${STAGING_PREFIX}${randomBytes(6).toString("hex")}`);
  const binaryPath = join(folder, layout.settings.binary);
  await files.makeFolder(folder);
  await files.copyDurably(imageBinary(deps), binaryPath, 0o755);
  if ((await files.hash(binaryPath)) !== image.binarySha256)
    throw new StepError("install", "the copied collector does not match the one in the image");
  const { timeoutMs, ...more } = checks;
  // A bad first configuration, which may have arrived by now, must not keep the running version off the volume.
  const wanted = deps.runsFromImage ? { ...more, effectiveConfig: undefined, portProblem: undefined } : more;
  await preflight({ binaryPath, version: image.version, ...wanted }, clock, log, timeoutMs);
  // The operator chose the image, so its binary needs no signature.
  return { ...image, folder, archiveSha256: "", source: "image" } as StagedBinary;
}

type Before = { versions: readonly string[]; journal: Awaited<ReturnType<AttemptJournal["read"]>> };

/** The swap never began: restores the list of versions, and the journal of an earlier, unrepaired update. */
async function undo({ version }: Collector, before: Before, { host }: SeedDeps): Promise<void> {
  if (before.journal.state === "open") await host.journal.write(before.journal.entry);
  else await host.journal.clear();
  if (!before.versions.includes(version)) await host.layout.drop(version);
  await discard(host);
}

/** Rolls back to the previous version, if any. The failure is recorded before the journal is removed. */
async function takeBack(image: Collector, cause: string, deps: SeedDeps, signal: AbortSignal): Promise<Seeding> {
  const { host, memory } = deps;
  const found = await host.journal.read();
  if (found.state !== "open" || found.entry.previous === null)
    return { do: "failed", error: `${cause}; there is no previous version to roll back to`, restored: false };
  const { previous } = found.entry;
  try {
    await rollBack({ ...found.entry, previous, cause }, host, signal);
    await memory.note(image, "taken_back", cause);
    await clearJournal(host);
  } catch (error) {
    signal.throwIfAborted();
    const { message } = asStepError(error, "rolling_back");
    host.log.error({ version: previous.version, error: message }, "rollback failed; retrying at the next start");
    return { do: "failed", error: `${cause}; rollback to v${previous.version} failed: ${message}`, restored: false };
  }
  host.log.warn({ version: previous.version, cause }, "rolled back the image's collector");
  return { do: "failed", error: `${cause}; rolled back to v${previous.version}`, restored: true };
}
