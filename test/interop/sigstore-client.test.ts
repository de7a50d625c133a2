/** Compares our verifier with the `sigstore` client, which gets the same trusted root from a local TUF repository. */
import { mkdtemp, rm, writeFile } from "node:fs/promises";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { createVerifier, type Bundle, type BundleVerifier } from "sigstore";
import { afterAll, beforeAll, expect, test } from "vitest";
import { openSigningAuthority } from "../../src/demo/signing/authority.ts";
import { RELEASE_REPOSITORY } from "../../src/demo/signing/sign-bundle.ts";
import { CONTRACT_DEFAULTS } from "../../src/domain/brand.ts";
import { runVerifyBundle } from "../../src/verify/verify-bundle.ts";
import { serveTufRepository } from "../support/fakes/tuf-repository.ts";

type Authority = Awaited<ReturnType<typeof openSigningAuthority>>;

const tag = "v0.162.0";
const IDENTITY = `${RELEASE_REPOSITORY}/.github/workflows/base-release.yaml@refs/tags/${tag}`;
const ARCHIVE = Buffer.from("the archive");

let folder: string;
let authority: Authority;
let client: BundleVerifier;
const at = (name: string): string => join(folder, name);

beforeAll(async () => {
  folder = await mkdtemp(join(tmpdir(), "myriarch-sigstore-"));
  authority = await openSigningAuthority(at("authority"));
  await writeFile(at("archive"), ARCHIVE);
  const repository = await serveTufRepository(authority.trustedRoot());
  await writeFile(at("root.json"), repository.root);
  client = await createVerifier({
    tufMirrorURL: repository.url,
    tufRootPath: at("root.json"),
    tufCachePath: at("cache"),
    timeout: 120_000,
    certificateIssuer: CONTRACT_DEFAULTS.oidcIssuer,
    certificateIdentityURI: IDENTITY,
  });
  await repository.close();
});
afterAll(() => rm(folder, { recursive: true }));

async function whoAccepts(options: Parameters<Authority["signFile"]>[1]): Promise<{ ours: boolean; client: boolean }> {
  const bundle = await authority.signFile(at("archive"), options);
  await writeFile(at("bundle"), bundle);
  const files = [`--bundle=${at("bundle")}`, `--trusted-root=${authority.trustedRootFile}`];
  const signer = [`--identity=${IDENTITY}`, `--issuer=${CONTRACT_DEFAULTS.oidcIssuer}`];
  const code = await runVerifyBundle([...files, ...signer, at("archive")], {
    out: () => undefined,
    err: () => undefined,
  });
  try {
    client.verify(JSON.parse(bundle.toString()) as Bundle, ARCHIVE);
    return { ours: code === 0, client: true };
  } catch {
    return { ours: code === 0, client: false };
  }
}

test.each(["rekor1", "rekor1-timestamp", "rekor1-without-promise", "rekor2-timestamp"] as const)(
  "our verifier and the sigstore client both accept a bundle of the form %s",
  async (form) => {
    expect(await whoAccepts({ tag, form })).toEqual({ ours: true, client: true });
  },
);

test.each([
  { tag: "v0.161.0" },
  ...(
    [
      "other-bytes",
      "rewritten-digest",
      "other-issuer",
      "no-certificate-timestamp",
      "no-log-entry",
      "no-time",
      "time-after-expiry",
      "unknown-log",
      "other-root",
    ] as const
  ).map((defect) => ({ tag, defect })),
])("our verifier and the sigstore client both reject a bundle signed with %j", async (options) => {
  expect(await whoAccepts(options)).toEqual({ ours: false, client: false });
});

// If the client starts to reject one of these, revisit docs/adr/0007-verification-from-parts.md.
test.each([
  { tag: `${tag}-rc1` },
  { tag, defect: "attestation" },
  { tag, defect: "log-names-other-certificate" },
] as const)("only our verifier rejects a bundle signed with %j", async (options) => {
  expect(await whoAccepts(options)).toEqual({ ours: false, client: true });
});
