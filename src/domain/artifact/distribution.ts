/**
 * Where a distribution's archives come from and who must have signed them. Only the server's configuration declares
 * this. Git names a distribution, but cannot change its source or its signer.
 */
import type { Secret } from "../config/secret.ts";
import { UPSTREAM_ARCHIVE_PATH } from "./asset.ts";

export type KeylessRule = {
  trustedRootFile: string;
  certificateIdentityRegexp: string;
  certificateOidcIssuer: string;
};
/** `publicKeys` contains one or more keys in PEM format. */
export type TrustRule = KeylessRule | { publicKeys: string };

/** Sent as a bearer token, or with `username` as basic authentication. */
export type MirrorCredentials = { username?: string; token: Secret };

/** Where releases are listed, if not at the source. The `artifacts` section has the same keys. */
export type IndexKeys = { releasesFeedUrl?: string; releasesToken?: Secret };

export type Distribution = IndexKeys & {
  name: string;
  /** Without a trailing slash. */
  sourceBaseUrl: string;
  /** Template of an archive's path below `sourceBaseUrl`. */
  archivePath: string;
  /** The collector's file name in the archive, without `.exe`. */
  binary: string;
  credentials?: MirrorCredentials;
  trust: TrustRule;
};

/** The parts of the `artifacts` settings that describe distributions. */
export type DistributionSettings = KeylessRule & { sourceBaseUrl: string; distributions?: readonly Distribution[] };

/** A distribution that is not declared uses the `artifacts` section's own source and signer, in upstream's layout. */
export function resolveDistribution(settings: DistributionSettings, name: string): Distribution {
  const { sourceBaseUrl, trustedRootFile, certificateIdentityRegexp, certificateOidcIssuer } = settings;
  return (
    settings.distributions?.find((it) => it.name === name) ?? {
      name,
      sourceBaseUrl,
      archivePath: UPSTREAM_ARCHIVE_PATH,
      binary: name,
      trust: { trustedRootFile, certificateIdentityRegexp, certificateOidcIssuer },
    }
  );
}
