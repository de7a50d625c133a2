/**
 * The `verify-bundle` command: runs the verification that hosts and server use, for users and conformance suites.
 * Exit 0: verified. Exit 1: refused, with the failed rule. Exit 2: not checked, because of a usage error or an
 * unreadable file.
 */
import { constants } from "node:fs";
import { access, mkdtemp, readFile, rm } from "node:fs/promises";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { parseArgs } from "node:util";
import type { TrustMaterial } from "@sigstore/verify";
import { formatTime } from "../domain/format-time.ts";
import { readPublicKeys } from "../domain/artifact/public-keys.ts";
import { CONTRACT_DEFAULTS } from "../domain/brand.ts";
import { isFailure } from "../domain/errors.ts";
import { checkPrefix } from "../domain/updater/allowed-url.ts";
import { readPem } from "../files/read.ts";
import { hashFile } from "./hash-file.ts";
import { loadTrustedRoot, type IdentityRule } from "./policy.ts";
import { readSignature, verifyArtifactSignature } from "./signature.ts";
import { verifyRelease } from "./verify-release.ts";

export const VERIFY_BUNDLE_USAGE =
  "verify-bundle --bundle FILE (--identity-regexp '^…$' | --identity EXACT) --issuer URL " +
  "[--trusted-root FILE | --tuf-mirror URL --tuf-root FILE] [--version X.Y.Z] FILE|sha256:HEX, or " +
  "verify-bundle --bundle FILE --public-key FILE --distribution NAME --version X.Y.Z FILE|sha256:HEX";

/** The command's output. A verdict goes to `out`; the reason why there is no verdict goes to `err`. */
export type Lines = { out(line: string): void; err(line: string): void };

type Question = {
  bundle: string;
  identity: IdentityRule;
  issuer: string;
  root: { file: string } | { mirrorUrl: string; rootFile: string | undefined };
  version: string | undefined;
  artifact: string;
};

type KeyQuestion = { bundle: string; keyFile: string; distribution: string; version: string; artifact: string };

class Unanswerable extends Error {}

/** Runs the command. The result is the exit code; nothing is thrown and exactly one line is written. */
export async function runVerifyBundle(
  argv: readonly string[],
  lines: Lines = { out: (line) => console.log(line), err: (line) => console.error(line) },
): Promise<number> {
  try {
    if (argv.includes("--help")) {
      lines.out(`usage: ${VERIFY_BUNDLE_USAGE}`);
      return 0;
    }
    const question = readQuestion(argv);
    lines.out("keyFile" in question ? await answerForKey(question) : await answer(question));
    return 0;
  } catch (error) {
    if (isFailure(error)) {
      lines.out(`refused (${error.code}): ${error.message}`);
      return 1;
    }
    lines.err(`cannot verify: ${error instanceof Error ? error.message : "unknown error"}`);
    return 2;
  }
}

async function answer(question: Question): Promise<string> {
  const sha256Hex = await digestOf(question.artifact);
  const raw = await reading(question.bundle, readFile(question.bundle));
  const trust = await trustFor(question.root);
  const verdict = verifyArtifactSignature({
    signature: readSignature(raw),
    sha256Hex,
    policy: {
      trust,
      identity: question.identity,
      issuer: question.issuer,
    },
    version: question.version,
    required: true,
  });
  if (verdict.kind === "unsigned") throw new Unanswerable("a missing signature was accepted"); // `required` excludes it
  return `verified: sha256:${sha256Hex} signed by ${verdict.identity} at ${verdict.signedAt.map(formatTime).join(", ")}, log index ${verdict.logIndex}`;
}

async function answerForKey({ bundle, keyFile, distribution, version, artifact }: KeyQuestion): Promise<string> {
  const publicKeys = await reading(keyFile, readPem(keyFile));
  const keys = readPublicKeys(publicKeys);
  if (!keys.ok) throw new Unanswerable(`${keyFile}: ${keys.because}`);
  const sha256 = await digestOf(artifact);
  const { identity } = await verifyRelease(
    { name: distribution, trust: { publicKeys } },
    { sha256, bundle: await reading(bundle, readFile(bundle, "utf8")), version },
  );
  return `verified: sha256:${sha256} signed by ${identity} as ${distribution} ${version}`;
}

/** Loads the root file, or fetches the root through TUF. Nothing is cached between runs. */
async function trustFor(root: Question["root"]): Promise<TrustMaterial> {
  if ("file" in root) {
    await reading(root.file, access(root.file, constants.R_OK));
    return await loadTrustedRoot(root.file);
  }
  const { fetchTrustedRoot } = await import("./tuf-root.ts");
  const cacheFolder = await mkdtemp(join(tmpdir(), "verify-bundle-"));
  try {
    return await fetchTrustedRoot({ ...root, cacheFolder });
  } catch (error) {
    throw new Unanswerable(isFailure(error) ? error.message : "cannot fetch the trusted root through TUF", {
      cause: error,
    });
  } finally {
    await rm(cacheFolder, { recursive: true, force: true });
  }
}

function readQuestion(argv: readonly string[]): Question | KeyQuestion {
  const text = { type: "string" } as const;
  const { values, positionals } = parseArgs({
    args: [...argv],
    allowPositionals: true,
    options: {
      bundle: text,
      identity: text,
      "identity-regexp": text,
      issuer: text,
      version: text,
      "trusted-root": text,
      "tuf-mirror": text,
      "tuf-root": text,
      "public-key": text,
      distribution: text,
    },
  });
  const [artifact, ...rest] = positionals;
  if (artifact === undefined || rest.length > 0)
    throw new Unanswerable(`pass exactly one file or digest; usage: ${VERIFY_BUNDLE_USAGE}`);
  const { bundle, "public-key": keyFile, distribution, version, ...keyless } = values;
  if ((keyFile ?? distribution) !== undefined) {
    const [other] = Object.keys(keyless);
    if (other !== undefined)
      throw new Unanswerable(`--${other} cannot be combined with --public-key or --distribution`);
    return {
      bundle: need(bundle, "--bundle"),
      keyFile: need(keyFile, "--public-key"),
      distribution: need(distribution, "--distribution"),
      version: need(version, "--version").replace(/^v/, ""),
      artifact,
    };
  }
  return {
    bundle: need(bundle, "--bundle"),
    identity: identityRule(values.identity, values["identity-regexp"]),
    issuer: need(values.issuer, "--issuer"),
    root: rootOf(values["trusted-root"], values["tuf-mirror"], values["tuf-root"]),
    version: version?.replace(/^v/, ""),
    artifact,
  };
}

function identityRule(exact: string | undefined, pattern: string | undefined): IdentityRule {
  if (exact !== undefined && pattern === undefined) return { exact };
  if (pattern !== undefined && exact === undefined) return { pattern };
  throw new Unanswerable(`pass either --identity or --identity-regexp; usage: ${VERIFY_BUNDLE_USAGE}`);
}

function rootOf(file: string | undefined, mirrorUrl: string | undefined, rootFile: string | undefined) {
  if (file !== undefined && (mirrorUrl ?? rootFile) !== undefined)
    throw new Unanswerable(`pass either --trusted-root or --tuf-mirror; usage: ${VERIFY_BUNDLE_USAGE}`);
  if (file !== undefined) return { file: need(file, "--trusted-root") };
  if (mirrorUrl === undefined) return { mirrorUrl: CONTRACT_DEFAULTS.tufMirrorUrl, rootFile };
  if (!checkPrefix(mirrorUrl).allowed) throw new Unanswerable("--tuf-mirror must be an http or https URL");
  return { mirrorUrl: mirrorUrl.replace(/\/+$/, ""), rootFile: need(rootFile, "--tuf-root") };
}

function need(value: string | undefined, option: string): string {
  if (value === undefined || value === "")
    throw new Unanswerable(`${option} is missing; usage: ${VERIFY_BUNDLE_USAGE}`);
  return value;
}

async function digestOf(artifact: string): Promise<string> {
  if (!artifact.startsWith("sha256:")) return reading(artifact, hashFile(artifact));
  const hex = artifact.slice("sha256:".length);
  if (!/^[0-9a-f]{64}$/i.test(hex))
    throw new Unanswerable("a digest must be sha256: followed by 64 hexadecimal characters");
  return hex.toLowerCase();
}

async function reading<T>(path: string, result: Promise<T>): Promise<T> {
  try {
    return await result;
  } catch (error) {
    throw new Unanswerable(`${path} cannot be read (${(error as NodeJS.ErrnoException).code ?? "unknown"})`, {
      cause: error,
    });
  }
}
