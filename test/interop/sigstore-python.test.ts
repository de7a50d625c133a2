/**
 * Checks the local signing authority with sigstore-python, which must accept its valid bundles and refuse the defective
 * ones. The test installs the package `sigstore`, unless `MYRIARCH_SIGSTORE_PYTHON` names a Python that has it.
 */
import { execFile } from "node:child_process";
import { mkdtemp, rm, writeFile } from "node:fs/promises";
import { tmpdir } from "node:os";
import { dirname, join } from "node:path";
import { promisify } from "node:util";
import { afterAll, beforeAll, describe, expect, it } from "vitest";
import { CONTRACT_DEFAULTS } from "../../src/domain/brand.ts";
import { openSigningAuthority } from "../../src/demo/signing/authority.ts";
import { RELEASE_REPOSITORY } from "../../src/demo/signing/sign-bundle.ts";
import { findPythonTool } from "../support/python/python-tool.ts";

const python = process.env["MYRIARCH_SIGSTORE_PYTHON"] ?? (await installedPython());

async function installedPython(): Promise<string | undefined> {
  const tool = await findPythonTool("sigstore", "MYRIARCH_SIGSTORE_PYTHON");
  if (tool.path !== undefined) return join(dirname(tool.path), "python");
  console.warn(`skipped: sigstore-python: ${tool.why}`);
  return undefined;
}

const TAG = "v0.162.0";
const IDENTITY = `${RELEASE_REPOSITORY}/.github/workflows/base-release.yaml@refs/tags/${TAG}`;
const FORMS = ["rekor1", "rekor1-timestamp", "rekor1-without-promise", "rekor2-timestamp"] as const;
const DEFECTS = [
  "other-bytes",
  "rewritten-digest",
  "other-issuer",
  "no-certificate-timestamp",
  "no-log-entry",
  "no-time",
  "time-after-expiry",
  "log-names-other-certificate",
  "unknown-log",
  "other-root",
  "attestation",
] as const;

/** Prints a verdict for each bundle file, as JSON: `accepted`, or `refused` and why. */
const VERIFY = `
import json, pathlib, sys
from sigstore.models import Bundle, TrustedRoot
from sigstore.verify import Verifier, policy
root, artifact, identity, issuer, *bundles = sys.argv[1:]
def verdict(bundle):
    verifier = Verifier(trusted_root=TrustedRoot.from_file(root))
    data, text = pathlib.Path(artifact).read_bytes(), pathlib.Path(bundle).read_text()
    try:
        verifier.verify_artifact(data, Bundle.from_json(text), policy.Identity(identity=identity, issuer=issuer))
        return "accepted"
    except Exception as error:
        return f"refused {type(error).__name__} {error}"
print(json.dumps({pathlib.Path(bundle).name: verdict(bundle) for bundle in bundles}))
`;

describe.skipIf(python === undefined)("sigstore-python", () => {
  let folder: string;
  let verdicts: Record<string, string>;
  // One process verifies all bundles, because importing the package takes far longer than a verification.
  beforeAll(async () => {
    folder = await mkdtemp(join(tmpdir(), "myriarch-python-"));
    const authority = await openSigningAuthority(join(folder, "authority"));
    const archive = join(folder, "archive");
    await writeFile(archive, "the archive");
    for (const form of FORMS)
      await writeFile(join(folder, form), await authority.signFile(archive, { tag: TAG, form }));
    for (const defect of DEFECTS)
      await writeFile(join(folder, defect), await authority.signFile(archive, { tag: TAG, defect }));
    const args = [authority.trustedRootFile, archive, IDENTITY, CONTRACT_DEFAULTS.oidcIssuer];
    const bundles = [...FORMS, ...DEFECTS].map((name) => join(folder, name));
    const { stdout } = await promisify(execFile)(python ?? "", ["-c", VERIFY, ...args, ...bundles]);
    verdicts = JSON.parse(stdout) as typeof verdicts;
  });
  afterAll(() => rm(folder, { recursive: true }));

  it.each(FORMS)("accepts a bundle of the form %s", (form) => {
    expect(verdicts[form]).toBe("accepted");
  });

  it.each(DEFECTS)("refuses a bundle with the defect %s", (defect) => {
    expect(verdicts[defect]).toMatch(/^refused/);
  });
});
