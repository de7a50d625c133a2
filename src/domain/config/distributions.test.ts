import { generateKeyPairSync } from "node:crypto";
import { expect, it } from "vitest";
import { stringify } from "yaml";
import { GITLAB_RULE, newTestKey } from "../../../test/support/fakes/signers.ts";
import { assetUrls, hasArchiveFor, parseSourceName } from "../artifact/asset.ts";
import { resolveDistribution } from "../artifact/distribution.ts";
import { CONTRACT_DEFAULTS } from "../brand.ts";
import { parseServerConfig } from "./server-config.ts";

const { pem } = newTestKey();
const MIRROR = "https://mirror.example.com/otel";
const read = (...distributions: object[]) =>
  parseServerConfig(
    stringify({
      server: { publicUrl: "https://fleet.example.com" },
      secrets: { keyFile: "/key" },
      gitops: { url: "https://git.example.com/fleets.git" },
      artifacts: { sourceBaseUrl: "file:///srv", trustedRootFile: "/root.json", stagingDir: "/staging", distributions },
      depots: { controlTokenFile: "/control", readTokenFile: "/read" },
      database: { urlFile: "/database" },
    }),
    "server.yaml",
    {},
  );
function resolved(name: string, ...distributions: object[]) {
  const result = read(...distributions);
  if (!result.ok) throw new Error(JSON.stringify(result.issues));
  return resolveDistribution(result.settings.artifacts, name);
}

it("an undeclared distribution, and what a declaration leaves out, use the artifacts section", () => {
  const expected = {
    name: "otelcol-k8s",
    sourceBaseUrl: "file:///srv",
    archivePath: "v{version}/{name}_{version}_{os}_{arch}.tar.gz",
    binary: "otelcol-k8s",
    trust: {
      trustedRootFile: "/root.json",
      certificateIdentityRegexp: CONTRACT_DEFAULTS.identityPattern,
      certificateOidcIssuer: CONTRACT_DEFAULTS.oidcIssuer,
    },
  };
  expect(resolved("otelcol-k8s", { name: "acme", publicKeys: pem })).toEqual(expected);
  expect(resolved("otelcol-k8s", { name: "otelcol-k8s" })).toEqual(expected);
});

it("a declaration has its own source, layout, credentials and signer", () => {
  const archivePath = "{version}/vendor-collector_{version}_{arch}.tar.gz";
  const credentials = { username: "reader", tokenEnv: "MIRROR" };
  const vendor = { name: "vendor", sourceBaseUrl: `${MIRROR}/`, archivePath, binary: "otelcol", credentials };
  const found = resolved("vendor", { name: "acme", ...GITLAB_RULE }, { ...vendor, publicKeys: pem });
  expect(found).toEqual({
    ...vendor,
    sourceBaseUrl: MIRROR,
    credentials: { username: "reader", token: { kind: "env", name: "MIRROR" } },
    trust: { publicKeys: pem },
  });
  const ref = { distribution: "vendor", version: "1.2.3", os: "linux", arch: "arm64" };
  expect(assetUrls(MIRROR, ref, archivePath).archive).toBe(`${MIRROR}/1.2.3/vendor-collector_1.2.3_arm64.tar.gz`);
  expect(["linux", "windows"].map((os) => hasArchiveFor(archivePath, { ...ref, os }))).toEqual([true, false]);
});

it.each([
  ["x/c_{version}_{arch}.tar.gz", "c_1.2.3_arm64.tar.gz", "1.2.3 linux arm64"],
  ["{name}-{version}-{os}-{arch}.tar.gz", "acme-1.2.3-rc.1-windows-ppc64le.tar.gz", "1.2.3-rc.1 windows ppc64le"],
  ["{version}+{version}.{arch}.tar.gz", "1.2.3+1.2.3.386.tar.gz", "1.2.3 linux 386"],
  ["{version}+{version}.{arch}.tar.gz", "1.2.3+1.2.4.386.tar.gz", undefined],
  ["c_{version}_{arch}.tar.gz", "c_1.2.3_x86_64.tar.gz", undefined],
  ["c_{version}_{arch}.tar.gz", "c_1.2.3_amd64_tar.gz", undefined],
])("with the archivePath %s, the uploaded file %s is parsed as %s", (archivePath, name, expected) => {
  const ref = parseSourceName(name, "acme", archivePath);
  expect(ref && `${ref.version} ${ref.os} ${ref.arch}`).toBe(expected);
});

const p384 = generateKeyPairSync("ec", { namedCurve: "P-384" });
const PRIVATE = p384.privateKey.export({ type: "pkcs8", format: "pem" }).toString();
const mistyped = pem.replace(/(?<=\n.{50})./, (char) => (char === "A" ? "B" : "A"));

it.each<[string, object]>([
  ["name", { name: "Acme Collector" }],
  ["name", { name: "first" }],
  ["sourceBaseUrl", { sourceBaseUrl: "https://:secret@mirror.example.com" }],
  ["sourceBaseUrl", { sourceBaseUrl: "ftp://mirror.example.com" }],
  ["archivePath", { archivePath: "../{version}_{arch}.tar.gz" }],
  ["archivePath", { archivePath: "/{version}_{arch}.tar.gz" }],
  ["archivePath", { archivePath: "{tag}/{version}_{arch}.tar.gz" }],
  ["archivePath", { archivePath: "{version}/latest_{arch}.tar.gz" }],
  ["archivePath", { archivePath: "{os}/{version}_{arch}.tar.gz" }],
  ["archivePath", { archivePath: "{version}_{arch}.zip" }],
  ["binary", { binary: "bin/otelcol" }],
  ["binary", { binary: "first" }],
  ["credentials", { credentials: { tokenEnv: "T" } }],
  ["credentials", { sourceBaseUrl: "http://mirror.example.com", credentials: { tokenEnv: "T" } }],
  ["credentials", { sourceBaseUrl: MIRROR, credentials: { username: "reader" } }],
  ["credentials.token", { sourceBaseUrl: MIRROR, credentials: { token: "secret" } }],
  ["certificateIdentityRegexp", { ...GITLAB_RULE, certificateIdentityRegexp: "https://gitlab.com/acme/" }],
  ["certificateOidcIssuer", { certificateIdentityRegexp: GITLAB_RULE.certificateIdentityRegexp }],
  ["certificateOidcIssuer", { certificateOidcIssuer: "https://gitlab.com" }],
  ["certificateIdentityRegexp", { publicKeys: pem, certificateIdentityRegexp: "^a$" }],
  ["publicKeys", { publicKeys: "/etc/myriarch/cosign.pub" }],
  ["publicKeys", { publicKeys: PRIVATE }],
  ["publicKeys", { publicKeys: p384.publicKey.export({ type: "spki", format: "pem" }) }],
  ["publicKeys", { publicKeys: mistyped }],
  ["publicKeys", { publicKeys: pem + pem.slice(0, 60) }],
  ["publicKeys", { publicKeys: pem.repeat(9) }],
])("a wrong %s is refused (%#)", (key, declared) => {
  const result = read({ name: "first" }, { name: "second", ...declared });
  const issues = result.ok ? [] : result.issues;
  expect(issues.map(({ path }) => path)).toEqual([`artifacts.distributions.1.${key}`]);
  expect(JSON.stringify(issues)).not.toMatch(/secret|BEGIN/);
});
