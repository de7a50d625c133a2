/**
 * One attempt, in the order of the updater protocol. Each step returns a branded value that only it can create, so
 * that nothing unverified can reach `swap`, the only step that touches the running system.
 */
import { randomBytes } from "node:crypto";
import { join } from "node:path";
import { validateUrl } from "../../domain/updater/allowed-url.ts";
import { evaluateVersion } from "../../domain/updater/downgrade.ts";
import { StepError } from "../../domain/updater/step-error.ts";
import { normalizeVersion } from "../../domain/updater/version.ts";
import type { AttemptTracker } from "./attempt-tracker.ts";
import { requireUsableConfig } from "./config-handover.ts";
import type { DownloadHeaders } from "./download.ts";
import { requireReadableHealth } from "./health.ts";
import { STAGING_PREFIX, writeMarker, type Active } from "../disk/layout.ts";
import { preflight } from "./preflight.ts";
import { requireDiskSpaceToFetch } from "./disk-space.ts";
import { swap } from "./swap.ts";
import { unpack } from "./unpack.ts";
import type { HostDeps, StagedBinary, Proven } from "./install-deps.ts";

export type Offer = {
  /** The version as offered, with its `v` prefix. */
  versionText: string;
  url: string;
  /** Called before each request, so that a running download uses a refreshed token. */
  headers: () => DownloadHeaders;
  /** The archive's SHA-256 in hex. Empty if the offer has none. */
  contentHash: string;
  signature: Uint8Array;
  /**
   * The configuration that belongs to this version, as an encoded `AgentRemoteConfig`. If undefined, the current
   * configuration stays.
   */
  config?: Uint8Array | undefined;
};
type Allowed = { version: string; offer: Offer; active: Active | undefined };
type AllowedOffer = Proven<Allowed, "policy">;
type SpooledArchive = { path: string; sha256: string };
type VerifiedArchive = Proven<SpooledArchive, "digest and signature">;

/** Returns when the offered version is active and healthy. Throws at the step that failed. */
export async function install(offer: Offer, tracker: AttemptTracker, host: HostDeps): Promise<void> {
  const allowed = await checkPolicy(offer, host); // before any byte is fetched
  if (await isArchiveActive(allowed, host)) return await tracker.succeedEarly();
  const archive = await spool(allowed, tracker, host); // hashed, not yet trusted
  await tracker.stepDone();
  const verified = await verify(archive, allowed, host); // digest, then signature for exactly this version
  const binary = await stage(verified, allowed, host); // unpacked to a staging folder, and passed the preflight
  if (await isBinaryActive(binary, host)) return await tracker.succeedEarly();
  await requireReadableHealth(host.health.settings, host.health.deps, tracker.signal);
  await tracker.stepDone();
  await swap(binary, tracker, host); // from here on, the attempt either succeeds or rolls back
}

async function checkPolicy(offer: Offer, host: HostDeps): Promise<AllowedOffer> {
  const active = await host.layout.active();
  const previousVersion = active?.marker?.previousVersion;
  const now = active && { version: active.version, ...(previousVersion && { previousVersion }) };
  const verdict = evaluateVersion(offer.versionText, now, host.policy);
  if (!verdict.allowed) throw new StepError("policy_refused", verdict.because);
  const url = validateUrl(offer.url, host.policy.allowedUrlPrefixes);
  if (!url.allowed) throw new StepError("policy_refused", url.because);
  await host.service.checkExists();
  if (!/^[0-9a-f]{64}$/.test(offer.contentHash))
    throw new StepError("verification", "the offer has no SHA-256 checksum for the archive");
  if (offer.config !== undefined) requireUsableConfig(offer.config);
  return { version: normalizeVersion(offer.versionText), offer, active } as AllowedOffer;
}

/** Whether the active version came from the offered archive, and its binary is unchanged since verification. */
async function isArchiveActive({ active, offer, version }: AllowedOffer, host: HostDeps): Promise<boolean> {
  const marker = active?.marker;
  if (active === undefined || marker === undefined || active.version !== version) return false;
  await requireSettled(version, host);
  return marker.archiveSha256 === offer.contentHash && marker.binarySha256 === active.binarySha256;
}

/** A version that is active only because its rollback failed does not count as installed. */
async function requireSettled(version: string, { journal }: HostDeps): Promise<void> {
  if ((await journal.read()).state !== "none")
    throw new StepError(
      "install",
      `v${version} is active, but its update failed and was not rolled back; restart the updater to repair the host`,
    );
}

async function spool({ offer }: AllowedOffer, tracker: AttemptTracker, host: HostDeps): Promise<SpooledArchive> {
  return await host.download({
    url: offer.url,
    headers: offer.headers,
    allowedUrlPrefixes: host.policy.allowedUrlPrefixes,
    spoolFile: join(host.spoolDir, `archive-${randomBytes(6).toString("hex")}`),
    maxBytes: host.limits.maxArchiveBytes,
    idleTimeoutMs: host.limits.idleTimeoutMs,
    signal: tracker.signal,
    requireRoom: async (size) =>
      await requireDiskSpaceToFetch(
        size,
        { spool: host.spoolDir, install: host.layout.settings.installDir },
        host.files,
      ),
    ...(host.onProgress === undefined ? {} : { onProgress: host.onProgress }),
  });
}

async function verify(
  archive: SpooledArchive,
  { offer, version }: AllowedOffer,
  host: HostDeps,
): Promise<VerifiedArchive> {
  if (archive.sha256 !== offer.contentHash)
    throw new StepError(
      "verification",
      `checksum mismatch: the archive has SHA-256 ${archive.sha256}, but the offer expects ${offer.contentHash}`,
    );
  await host.verifySignature(offer.signature, archive.sha256, version);
  return archive as VerifiedArchive;
}

/**
 * Limits the unpacked size to this multiple of `maxArchiveBytes`. A collector is about four times its archive's size.
 */
const UNPACKED_FACTOR = 8;
/** Peak number of binaries on disk. Copy mode needs the version's own, the running one and the previous one. */
const COPIES = { symlink: 1, copy: 3 } as const;

async function stage(
  archive: VerifiedArchive,
  { version, offer }: AllowedOffer,
  host: HostDeps,
): Promise<StagedBinary> {
  const { files, layout, limits } = host;
  const { binary, activation } = layout.settings;
  const folder = join(layout.versions, `${STAGING_PREFIX}${randomBytes(6).toString("hex")}`);
  await files.makeFolder(folder);
  const maxBytes = limits.maxArchiveBytes * UNPACKED_FACTOR;
  await unpack({ archive: archive.path, binary, folder, maxBytes, copies: COPIES[activation] }, files);
  const { timeoutMs, ...checks } = host.preflight;
  const { config } = offer;
  const effectiveConfig = config === undefined ? checks.effectiveConfig : await host.handover.writeCandidate(config);
  await preflight(
    { binaryPath: join(folder, binary), version, ...checks, effectiveConfig },
    host.clock,
    host.log,
    timeoutMs,
  );
  const binarySha256 = await files.hash(join(folder, binary));
  if (binarySha256 === undefined)
    throw new StepError("preflight", "the binary disappeared during the preflight checks");
  return { folder, version, archiveSha256: archive.sha256, binarySha256, source: "package", config } as StagedBinary;
}

/**
 * Whether this version is active with these bytes. Throws when it is active with other bytes: a running version is
 * never overwritten. A manually installed version gets a marker that records this verification.
 */
async function isBinaryActive(staged: StagedBinary, host: HostDeps): Promise<boolean> {
  const { layout, files, clock } = host;
  const active = (await layout.activeVersion()) === staged.version ? await layout.active() : undefined;
  if (active?.version !== staged.version) return false;
  await requireSettled(staged.version, host);
  if (active.binarySha256 !== staged.binarySha256)
    throw new StepError(
      "install",
      `v${staged.version} is already active with a different binary; the active version is never overwritten`,
    );
  await writeMarker(files, layout.versionFolder(active.version), {
    version: active.version,
    archiveSha256: staged.archiveSha256,
    binarySha256: staged.binarySha256,
    previousVersion: active.marker?.previousVersion ?? "",
    installedAt: new Date(Number(clock.nowNanos() / 1_000_000n)).toISOString(),
    source: "package",
  });
  return true;
}
