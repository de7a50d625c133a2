/** Each signature is checked twice, by the server's code and by the host's, and both must give the same answer. */
import { createHash } from "node:crypto";
import { afterAll, beforeAll, describe, expect, it } from "vitest";
import { GITLAB_PROJECT, GITLAB_RULE, gitlabRun, newTestKey } from "../../test/support/fakes/signers.ts";
import { openTestAuthority, removeAuthority } from "../../test/support/worlds/updater-host.ts";
import type { SigningAuthority } from "../demo/signing/authority.ts";
import type { SignOptions } from "../demo/signing/sign-bundle.ts";
import { CONTRACT_DEFAULTS } from "../domain/brand.ts";
import { verifyRelease } from "../verify/verify-release.ts";
import { signatureRule } from "./wiring.ts";

const ARCHIVE = "the archive";
const DIGEST = createHash("sha256").update(ARCHIVE).digest("hex");
const RELEASE = { distribution: "otelcol-acme", version: "1.2.3" };
const UPSTREAM = {
  certificateIdentityRegexp: CONTRACT_DEFAULTS.identityPattern,
  certificateOidcIssuer: CONTRACT_DEFAULTS.oidcIssuer,
};
const [key, otherKey] = [newTestKey(), newTestKey()];
type Rule = { certificateIdentityRegexp: string; certificateOidcIssuer: string } | { publicKeys: string };

let authority: SigningAuthority;
beforeAll(async () => {
  authority = await openTestAuthority();
});
afterAll(() => removeAuthority(authority));

const keyless = async (options: SignOptions): Promise<string> =>
  (await authority.signFile(`sha256:${DIGEST}`, options)).toString();

async function verdict(rule: Rule, bundle: string): Promise<string> {
  const { distribution, version } = RELEASE;
  // A key needs no trusted root.
  const trustedRootFile = "publicKeys" in rule ? "/absent" : authority.trustedRootFile;
  const onHost = signatureRule({ ...UPSTREAM, ...rule, distribution, trustedRootFile, requireSignature: true });
  const [server = "", host] = await Promise.all(
    [
      verifyRelease({ name: distribution, trust: { ...rule, trustedRootFile } }, { sha256: DIGEST, bundle, version }),
      onHost(Buffer.from(bundle), DIGEST, version),
    ].map((work) =>
      work.then(
        () => "verified",
        (error: { code: string }) => error.code,
      ),
    ),
  );
  expect(host).toBe(server);
  return server;
}

it("each rule accepts its own signer and refuses the other two", async () => {
  const bundles = [await keyless({ tag: "v1.2.3" }), await keyless(gitlabRun("1.2.3")), key.attest(DIGEST, RELEASE)];
  const verdicts = (rule: Rule) => Promise.all(bundles.map((bundle) => verdict(rule, bundle)));
  expect(await verdicts(UPSTREAM)).toEqual(["verified", "issuer_mismatch", "bundle_not_message_signature"]);
  expect(await verdicts(GITLAB_RULE)).toEqual(["issuer_mismatch", "verified", "bundle_not_message_signature"]);
  expect(await verdicts({ publicKeys: key.pem })).toEqual(["key_mismatch", "key_mismatch", "verified"]);
});

describe("GitLab CI", () => {
  const TAG = "refs/tags/v1.2.3";
  const run = (repository: string, ref: string, identity = `${repository}//.gitlab-ci.yml@${ref}`): SignOptions => ({
    tag: "v1.2.3",
    identity,
    run: { issuer: "https://gitlab.com", repository, ref },
  });
  const RELEASE_PIPELINE = `${GITLAB_PROJECT}//.gitlab-ci.yml@${TAG}`;

  it.each<[string, SignOptions, string]>([
    ["an older tag", gitlabRun("1.2.2"), "identity_version_mismatch"],
    ["a project with a longer name", run(`${GITLAB_PROJECT}-fork`, TAG), "identity_mismatch"],
    ["a project below a group of the same name", run(`${GITLAB_PROJECT}/otelcol`, TAG), "identity_mismatch"],
    [
      "the same path in another group",
      run("https://gitlab.com/x/acme/observability/otelcol", TAG),
      "identity_mismatch",
    ],
    [
      "another project's run",
      run("https://gitlab.com/acme/other", TAG, RELEASE_PIPELINE),
      "identity_repository_mismatch",
    ],
    [
      "a parent path's run",
      run("https://gitlab.com/acme/observability", TAG, RELEASE_PIPELINE),
      "identity_repository_mismatch",
    ],
    [
      "a branch's run of the tag's pipeline",
      run(GITLAB_PROJECT, "refs/heads/main", RELEASE_PIPELINE),
      "identity_version_mismatch",
    ],
  ])("%s is refused", async (_, options, code) => {
    expect(await verdict(GITLAB_RULE, await keyless(options))).toBe(code);
  });

  it.each(["main", "v1.2.3", TAG, `x@${TAG}`])(
    "the branch %s is no tag, even if the pattern allows any ref",
    async (branch) => {
      const lax = { ...GITLAB_RULE, certificateIdentityRegexp: String.raw`^https://gitlab\.com/acme/.*$` };
      expect(await verdict(lax, await keyless(run(GITLAB_PROJECT, `refs/heads/${branch}`)))).toBe(
        "identity_version_mismatch",
      );
    },
  );
});

describe("other CI systems", () => {
  const GHES = "https://git.acme.example";
  const WORKFLOW = `${GHES}/o/otelcol/.github/workflows/release.yaml`;
  const PIPELINE = `${GHES}/o/otelcol//ci/release.yml`;

  it.each([
    ["GitHub Enterprise Server", WORKFLOW, `${GHES}/_services/token`, `${GHES}/o/otelcol`, "verified"],
    [
      "GitHub Enterprise Server, another caller",
      WORKFLOW,
      `${GHES}/_services/token`,
      `${GHES}/o/x`,
      "identity_repository_mismatch",
    ],
    [
      "GitHub Enterprise Server, github.com's caller",
      WORKFLOW,
      `${GHES}/_services/token`,
      "https://github.com/o/otelcol",
      "identity_repository_mismatch",
    ],
    [
      "GitHub Enterprise Cloud",
      "https://github.com/o/otelcol/.github/workflows/r.yaml",
      `${CONTRACT_DEFAULTS.oidcIssuer}/acme`,
      "https://github.com/o/otelcol",
      "verified",
    ],
    ["self-managed GitLab", PIPELINE, GHES, `${GHES}/o/otelcol`, "verified"],
    ["self-managed GitLab with Fulcio's default URL", PIPELINE, GHES, "https://gitlab.com/o/otelcol", "verified"],
    [
      "gitlab.com running a self-managed pipeline",
      PIPELINE,
      "https://gitlab.com",
      "https://gitlab.com/o/otelcol",
      "identity_repository_mismatch",
    ],
  ])("a signature from %s gets the expected verdict", async (_, definition, issuer, repository, expected) => {
    const bundle = await keyless({
      tag: "v1.2.3",
      identity: `${definition}@refs/tags/v1.2.3`,
      run: { issuer, repository },
    });
    expect(await verdict({ certificateIdentityRegexp: "^https://.*$", certificateOidcIssuer: issuer }, bundle)).toBe(
      expected,
    );
  });
});

describe("a cosign key", () => {
  type Bundle = { dsseEnvelope: { payload: string; signatures: object[] } };
  const good = key.attest(DIGEST, RELEASE);
  const older = key.attest(DIGEST, { ...RELEASE, version: "1.2.2" });
  const { payload, signatures } = (JSON.parse(good) as Bundle).dsseEnvelope;
  const edited = (json: string, change: object): string => {
    const bundle = JSON.parse(json) as Bundle;
    return JSON.stringify({ ...bundle, dsseEnvelope: { ...bundle.dsseEnvelope, ...change } });
  };

  it.each([
    ["a version with v", key.attest(DIGEST, { ...RELEASE, version: "v1.2.3" }), "verified"],
    ["an older archive, replayed", older, "statement_release_mismatch"],
    ["an older statement with the version rewritten", edited(older, { payload }), "key_mismatch"],
    ["a prerelease", key.attest(DIGEST, { ...RELEASE, version: "1.2.3-rc.1" }), "statement_release_mismatch"],
    ["another distribution", key.attest(DIGEST, { ...RELEASE, distribution: "otelcol" }), "statement_release_mismatch"],
    ["another archive", key.attest("0".repeat(64), RELEASE), "bundle_digest_mismatch"],
    ["no subject", key.attest(DIGEST, RELEASE, { subject: [] }), "bundle_digest_mismatch"],
    ["another key", otherKey.attest(DIGEST, RELEASE), "key_mismatch"],
    ["a plain signature", key.signBlob(ARCHIVE), "statement_missing"],
    [
      "another predicate type",
      key.attest(DIGEST, RELEASE, { predicateType: "https://cyclonedx.org/bom" }),
      "statement_missing",
    ],
    ["no version", key.attest(DIGEST, { distribution: "otelcol-acme" }), "statement_missing"],
    ["another payload type", key.envelope(atob(payload), "application/json"), "statement_missing"],
    ["a payload that is not JSON", key.envelope("{"), "statement_missing"],
    ["a signature that is not DER", edited(good, { signatures: [{ sig: "AAAA" }] }), "key_mismatch"],
    ["no signature in the envelope", edited(good, { signatures: [] }), "bundle_malformed"],
    ["two signatures", edited(good, { signatures: [...signatures, ...signatures] }), "bundle_malformed"],
    ["an empty file", "", "signature_missing"],
    ["a bare base64 signature", "MEYCIQ==", "signature_legacy"],
  ])("a bundle with %s gets the expected verdict", async (_, bundle, expected) => {
    expect(await verdict({ publicKeys: key.pem }, bundle)).toBe(expected);
  });

  it("can be rotated: either key of two is accepted, and the proof names the one that signed", async () => {
    const trust = { publicKeys: otherKey.pem + key.pem };
    expect(await verdict(trust, otherKey.attest(DIGEST, RELEASE))).toBe("verified");
    const proof = await verifyRelease(
      { name: "otelcol-acme", trust },
      { sha256: DIGEST, bundle: good, version: "1.2.3" },
    );
    expect(proof.identity).toBe(key.identity);
  });
});
