/** Checks the trusted roots, and each distribution's source and trust rule against its newest release. */
import { access } from "node:fs/promises";
import { createArtifactSource, type ArtifactSource } from "../../activities/artifact/artifact-source.ts";
import { mirrorAuthorization, mirrorOf } from "../../activities/artifact/mirror-credentials.ts";
import { createReleaseIndex } from "../../activities/artifact/release-index.ts";
import { assetUrls, DEFAULT_DISTRIBUTION, parseChecksum } from "../../domain/artifact/asset.ts";
import { resolveDistribution, type Distribution } from "../../domain/artifact/distribution.ts";
import { resolveIndex } from "../../domain/artifact/index-source.ts";
import type { ServerSettings } from "../../domain/config/server-config.ts";
import { failed, ok, warning, type Outcome } from "../../domain/doctor/findings.ts";
import { loadTrustedRoot } from "../../verify/policy.ts";
import { oldRootWarning } from "../../verify/root-age.ts";
import { verifyRelease } from "../../verify/verify-release.ts";
import { secretOf } from "../secrets.ts";
import { messageOf, type Check } from "./check.ts";
import { trustedRootFiles } from "../expiring.ts";

type Artifacts = ServerSettings["artifacts"];
type Mirror = Pick<ArtifactSource, "open" | "readSmall">;

const MAX_SMALL_BYTES = 1024 ** 2;
/** How many of the newest releases to try. A source may list a release before its files are available. */
const NEWEST = 3;

export function releaseChecks({ artifacts }: ServerSettings): Check[] {
  const { distributions } = artifacts;
  const names = [DEFAULT_DISTRIBUTION, ...distributions.map(({ name }) => name)];
  return [
    ...trustedRootFiles(artifacts).map(rootCheck),
    ...Array.from(new Set(names), (name) => sourceCheck(artifacts, name)),
  ];
}

const rootCheck = (file: string): Check => ({
  name: `trust-root ${file}`,
  fix: "Put the current trusted_root.json of your Sigstore instance there.",
  async run() {
    await loadTrustedRoot(file);
    const old = await oldRootWarning(file, Date.now());
    return old === undefined ? ok("it is complete and recent") : warning(old, this.fix);
  },
});

const sourceCheck = (artifacts: Artifacts, name: string): Check => ({
  name: `releases ${name}`,
  fix: `Check sourceBaseUrl, its credentials and HTTPS_PROXY. If you upload this distribution or do not use it, pass --skip 'releases ${name}'.`,
  async run(signal) {
    const distribution = resolveDistribution(artifacts, name);
    const source = createArtifactSource();
    const mirror = mirrorOf(source, distribution, secretOf);
    try {
      if (distribution.sourceBaseUrl.startsWith("file:")) await access(new URL(distribution.sourceBaseUrl));
      // No release has this version: any answer but "not found" means a wrong address or credential.
      await mirror.readSmall(urlsOf(distribution, "0.0.0").checksum, MAX_SMALL_BYTES, signal);
      const listed = await listVersions(artifacts, name).catch(messageOf);
      for (const version of typeof listed === "string" ? [] : listed.slice(0, NEWEST)) {
        const outcome = await tryRelease(mirror, distribution, version, signal);
        if (outcome !== undefined) return outcome;
      }
      const why = typeof listed === "string" ? listed : "it lists no recent release with a signed linux_amd64 archive";
      return warning(
        `${distribution.sourceBaseUrl} is reachable, but no signature was checked: ${why}`,
        "Check sourceBaseUrl, archivePath and releasesFeedUrl. Rollouts need the files; only the discovery of new releases needs the list.",
      );
    } finally {
      await source.close();
    }
  },
});

const urlsOf = ({ name, sourceBaseUrl, archivePath }: Distribution, version: string) =>
  assetUrls(sourceBaseUrl, { distribution: name, version, os: "linux", arch: "amd64" }, archivePath);

async function listVersions(artifacts: Artifacts, name: string): Promise<string[]> {
  const { url, bareVersions, ...login } = resolveIndex(artifacts, name);
  const authorization = await mirrorAuthorization({ ...login, sourceBaseUrl: url }, url, secretOf);
  const index = createReleaseIndex();
  try {
    return (await index.read({ url, authorization, bareVersions })).versions;
  } finally {
    await index.close();
  }
}

/** Undefined if a file of the release is missing. The archive is opened, but not downloaded. */
async function tryRelease(
  mirror: Mirror,
  distribution: Distribution,
  version: string,
  signal: AbortSignal,
): Promise<Outcome | undefined> {
  const urls = urlsOf(distribution, version);
  const read = async (url: string) => (await mirror.readSmall(url, MAX_SMALL_BYTES, signal))?.toString();
  const [sha256, bundle] = [parseChecksum((await read(urls.checksum)) ?? ""), await read(urls.bundle)];
  if (sha256 === undefined || bundle === undefined) return undefined;
  const archive = await mirror.open(urls.archive, undefined, signal);
  if (archive === undefined) return undefined;
  archive.body.destroy();
  return verifyRelease(distribution, { sha256, bundle, version }).then(
    ({ identity }) => ok(`${version} at ${distribution.sourceBaseUrl} is signed by ${identity}`),
    (error: unknown) =>
      failed(
        `the signature of ${version} is refused: ${messageOf(error)}`,
        "Check the distribution's identity pattern, issuer and trusted root, or its public keys. Do not loosen them for a signer that you do not know.",
      ),
  );
}
