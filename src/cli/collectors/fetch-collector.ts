/** Downloads a collector for this machine, verifies it as the server does, and caches it. */
import { createHash } from "node:crypto";
import { mkdir, mkdtemp, readFile, rename, rm, writeFile } from "node:fs/promises";
import { homedir } from "node:os";
import { basename, dirname, join, resolve } from "node:path";
import { text } from "node:stream/consumers";
import {
  assetUrls,
  isArtifactRef,
  platformOf,
  UPSTREAM_RELEASES,
  type ArtifactRef,
  type Platform,
} from "../../domain/artifact/asset.ts";
import type { TrustRule } from "../../domain/artifact/distribution.ts";
import { CONTRACT_DEFAULTS } from "../../domain/brand.ts";
import { sourceUrlProblem } from "../../domain/config/distributions.ts";
import { FIRST_SIGNED } from "../../domain/gitops/checks/check-upstream.ts";
import { refusedPattern } from "../../domain/identity-pattern.ts";
import { compareVersions } from "../../domain/updater/version.ts";
import { readPem, readText } from "../../files/read.ts";
import { extractBinary } from "../../verify/extract-binary.ts";
import { hashFile } from "../../verify/hash-file.ts";
import { publicTrustedRoot } from "../../verify/public-root.ts";
import { verifyRelease } from "../../verify/verify-release.ts";
import type { Context } from "../command.ts";
import { CannotRun } from "../repo/revision.ts";
import { UsageError } from "../usage-error.ts";
import { download, exists, MissingFile } from "../../net/download.ts";
import type { FetchOptions, Release } from "./options.ts";

type Signer =
  | { publicKeys: string }
  | { root: string; certificateIdentityRegexp: string; certificateOidcIssuer: string };
type Source = { url: string; signer: Signer; env: NodeJS.ProcessEnv; signal: AbortSignal };

const MAX_BUNDLE_BYTES = 1024 ** 2;
const MAX_UNPACKED_BYTES = 4 * 1024 ** 3;

/** Returns the path of the binary. Throws UsageError and CannotRun. */
export async function fetchCollector(
  { distribution, version }: Release,
  options: FetchOptions,
  { env, io }: Pick<Context, "env" | "io">,
  signal: AbortSignal,
): Promise<string> {
  const refuse = (reason: string): CannotRun =>
    new CannotRun(`cannot get ${distribution} ${version}: ${reason}. To use your own binary, pass --collector PATH.`);
  const ref = { distribution, version, os: "", arch: "", ...platformOf(process.platform, process.arch) };
  if (!isArtifactRef(ref)) throw refuse(`there is no such release for ${process.platform} on ${process.arch}`);
  const { sourceUrl: url = UPSTREAM_RELEASES } = options;
  const problem = sourceUrlProblem(url);
  if (problem !== undefined) throw new UsageError(`--source-url ${problem}`);
  const signer = await signerOf(options);
  const cache = options.cacheDir ?? join(env["XDG_CACHE_HOME"] || join(homedir(), ".cache"), "myrctl");
  // The cache key includes the signer, so that a binary verified for one signer is not reused for another.
  const key = createHash("sha256").update(JSON.stringify(signer)).digest("hex").slice(0, 16);
  const folder = resolve(cache, [distribution, version, ref.os, ref.arch, key].join("_"));
  const binary = join(folder, ref.os === "windows" ? `${distribution}.exe` : distribution);
  if (await isIntact(binary)) return binary;
  io.err(`Downloading ${distribution} ${version}`);
  const source = { url, signer, env, signal };
  await install(ref, binary, source).catch(async (error: Error) => {
    const cause = error instanceof MissingFile ? await whyMissing(ref, options, source) : undefined;
    throw refuse([error.message.replace(/\.$/, ""), cause ?? []].flat().join(". "));
  });
  return binary;
}

/** Every distribution is built for this platform, so its archive shows that a release exists. */
const COMMONEST = { os: "linux", arch: "amd64" };

/** Explains why the source lacks a file of the release. Undefined if the cause is not known. */
async function whyMissing(ref: ArtifactRef, options: FetchOptions, source: Source): Promise<string | undefined> {
  const isUpstreamSigner = (options.publicKey ?? options.identityRegexp) === undefined;
  if (isUpstreamSigner && compareVersions(ref.version, FIRST_SIGNED) < 0)
    return `Upstream publishes signature files only from ${FIRST_SIGNED} on, so older releases cannot be verified`;
  const hasArchive = (platform: Platform): Promise<boolean | undefined> =>
    exists(assetUrls(source.url, { ...ref, ...platform }).archive, source);
  if ((await hasArchive(ref)) !== false || (await hasArchive(COMMONEST)) !== true) return undefined;
  return `The release has no build for this machine (${ref.os}/${ref.arch}), but has one for linux/amd64: run the command there`;
}

async function signerOf({ publicKey, trustedRoot, identityRegexp, issuer }: FetchOptions): Promise<Signer> {
  if (publicKey !== undefined) return { publicKeys: await readPem(publicKey) };
  const problem = identityRegexp === undefined ? undefined : refusedPattern(identityRegexp);
  if (problem !== undefined) throw new UsageError(`--identity-regexp: ${problem}`);
  return {
    root: trustedRoot === undefined ? publicTrustedRoot() : await readText(trustedRoot),
    certificateIdentityRegexp: identityRegexp ?? CONTRACT_DEFAULTS.identityPattern,
    certificateOidcIssuer: issuer ?? CONTRACT_DEFAULTS.oidcIssuer,
  };
}

async function isIntact(binary: string): Promise<boolean> {
  try {
    return (await readFile(`${binary}.sha256`, "utf8")) === (await hashFile(binary));
  } catch (error) {
    if ((error as NodeJS.ErrnoException).code === "ENOENT") return false;
    throw error;
  }
}

async function install(ref: ArtifactRef, binary: string, source: Source): Promise<void> {
  await mkdir(dirname(binary), { recursive: true, mode: 0o700 });
  const work = await mkdtemp(join(dirname(binary), "download-"));
  try {
    const [archive, unpacked, urls] = [join(work, "archive"), join(work, "binary"), assetUrls(source.url, ref)];
    const bundle = await text(download(urls.bundle, MAX_BUNDLE_BYTES, source));
    await writeFile(archive, download(urls.archive, CONTRACT_DEFAULTS.maxArchiveBytes, source));
    await verifyRelease(
      { name: ref.distribution, trust: await trustOf(source.signer, work) },
      { sha256: await hashFile(archive), bundle, version: ref.version },
    );
    await extractBinary({ archive, binary: basename(binary), maxBytes: MAX_UNPACKED_BYTES }, (content) =>
      writeFile(unpacked, content as AsyncIterable<Buffer>, { mode: 0o755 }),
    );
    await writeFile(`${binary}.sha256`, await hashFile(unpacked));
    await rename(unpacked, binary);
  } finally {
    await rm(work, { recursive: true, force: true });
  }
}

async function trustOf(signer: Signer, folder: string): Promise<TrustRule> {
  if ("publicKeys" in signer) return signer;
  const { root, ...rule } = signer;
  const trustedRootFile = join(folder, "trusted_root.json");
  await writeFile(trustedRootFile, root);
  return { ...rule, trustedRootFile };
}
