import { expect, test } from "vitest";
import { UPSTREAM_ARCHIVE_PATH } from "../artifact/asset.ts";
import type { TrustRule } from "../artifact/distribution.ts";
import { CONTRACT_DEFAULTS } from "../brand.ts";
import { releaseNotesUrl } from "./release-notes.ts";

const UPSTREAM = "https://github.com/open-telemetry/opentelemetry-collector-releases/releases";
const upstream: TrustRule = {
  trustedRootFile: "root.json",
  certificateIdentityRegexp: CONTRACT_DEFAULTS.identityPattern,
  certificateOidcIssuer: CONTRACT_DEFAULTS.oidcIssuer,
};
const own: TrustRule = { publicKeys: "key" };
const ACME = "https://github.com/acme/otelcol/releases";
const GITLAB = "https://git.example.com/group/sub/otelcol/-/releases";
const FILE = "{name}_{version}_{arch}.tar.gz";

test.each<[string, TrustRule, string, string | null]>([
  [`${UPSTREAM}/download`, upstream, UPSTREAM_ARCHIVE_PATH, `${UPSTREAM}/tag/v1.2.3`],
  ["file:///srv/mirror", upstream, FILE, `${UPSTREAM}/tag/v1.2.3`],
  [`${UPSTREAM}/download`, own, UPSTREAM_ARCHIVE_PATH, null],
  ["https://mirror.example.com", { ...upstream, certificateIdentityRegexp: "^acme$" }, UPSTREAM_ARCHIVE_PATH, null],
  [`${ACME}/download`, own, UPSTREAM_ARCHIVE_PATH, `${ACME}/tag/v1.2.3`],
  [`${ACME}/download`, own, `otelcol-{version}/${FILE}`, `${ACME}/tag/otelcol-1.2.3`],
  [`${ACME}/download`, own, `nightly/${FILE}`, null],
  ["https://mirror.example.com/acme/otelcol/releases/download", own, UPSTREAM_ARCHIVE_PATH, null],
  [GITLAB, own, `v{version}/downloads/${FILE}`, `${GITLAB}/v1.2.3`],
  ["https://gitlab.com/api/v4/projects/1234/packages/generic/otelcol", own, `{version}/${FILE}`, null],
])("the release notes URL is derived for the source %s (case %#)", (sourceBaseUrl, trust, archivePath, url) => {
  expect(releaseNotesUrl({ name: "otelcol", binary: "otelcol", sourceBaseUrl, archivePath, trust }, "1.2.3")).toBe(url);
});
