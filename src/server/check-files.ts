/**
 * Checks the content of the files that the configuration names, for `check-config`. A file that cannot be read is
 * skipped, because the check may run in CI or under another account.
 */
import { readFile } from "node:fs/promises";
import { secretValues } from "../domain/config/rotation.ts";
import type { ServerSettings } from "../domain/config/server-config.ts";
import type { ConfigIssue } from "../domain/config/strict-yaml.ts";
import { isFailure } from "../domain/errors.ts";
import { decodeText, encodingOf } from "../domain/text/decode.ts";
import { decodeSecret, headerProblem } from "../domain/text/secret-text.ts";
import { NO_BREAK_SPACE } from "../domain/text/yaml-spaces.ts";
import { certificateProblem, pairProblem, type PemFile } from "../files/pem.ts";
import { readPem } from "../files/read.ts";
import { NOT_AN_APP_KEY, readAppKey } from "../git/host/github-app.ts";

export type FileIssue = Pick<ConfigIssue, "severity" | "path" | "message">;
type Verdict = [ConfigIssue["severity"], string] | undefined;

/** Errors stop the server from starting or from reaching its depots; warnings may be intended. */
export async function checkNamedFiles(settings: ServerSettings): Promise<FileIssue[]> {
  const { sshKeyFile, knownHostsFile } = settings.gitops.credentials ?? {};
  const issues = await checkTls(settings);
  const check = async (path: string, file: string | undefined, verdictOf: (bytes: Buffer) => Verdict) => {
    const bytes = file === undefined ? undefined : await readFile(file).catch(() => undefined);
    const verdict = bytes && verdictOf(bytes);
    if (verdict !== undefined) issues.push({ severity: verdict[0], path, message: `${file} ${verdict[1]}` });
  };
  for (const [path, file] of secretFilesIn(settings, []))
    await check(path, file, (bytes) => (path.startsWith("secrets.") && checkKey(bytes)) || checkSecret(path, bytes));
  await check("gitops.credentials.sshKeyFile", sshKeyFile, checkSshKey);
  await check("gitops.credentials.knownHostsFile", knownHostsFile, checkForSsh);
  await check("artifacts.trustedRootFile", settings.artifacts.trustedRootFile, checkJson);
  return issues;
}

/** Finds file secrets in the settings by their shape, so that a newly added secret is checked too. */
function secretFilesIn(value: unknown, path: string[]): [path: string, file: string][] {
  if (typeof value !== "object" || value === null) return [];
  if ("kind" in value && value.kind === "file" && "path" in value) return [[path.join("."), String(value.path)]];
  return Object.entries(value).flatMap(([key, inner]) => secretFilesIn(inner, [...path, key]));
}

const checkKey = (bytes: Buffer): Verdict =>
  encodingOf(bytes) === "utf-8"
    ? undefined
    : ["warning", "is not UTF-8. Its bytes are the key, so converting a file that is in use changes the key"];

function checkSecret(path: string, bytes: Buffer): Verdict {
  const text = decodeSecret(bytes);
  if (text === "") return ["warning", "is empty"];
  if (path.endsWith(".githubApp.privateKey")) return readAppKey(text) ? undefined : ["error", NOT_AN_APP_KEY];
  const values = valuesOf(text);
  if (values === undefined) return ["warning", 'needs a value on its first line and after each "accept:"'];
  const problem = path.startsWith("depots.") ? values.map(headerProblem).find(Boolean) : undefined;
  if (problem !== undefined) return ["error", problem];
  if (values.some((value) => /[\r\n]/.test(value)))
    return ["warning", "has several lines, and all of them are used as one secret"];
  if (values.some((value) => NO_BREAK_SPACE.test(value) || /\p{Cf}/u.test(value)))
    return ["warning", "has a no-break space or an invisible character, which is used as part of the secret"];
  return undefined;
}

function valuesOf(text: string): readonly string[] | undefined {
  try {
    return secretValues(text, "");
  } catch (error) {
    if (isFailure(error)) return undefined;
    throw error;
  }
}

/** ssh reads its files directly, so Myriarch cannot convert their encoding. */
const checkForSsh = (bytes: Buffer): Verdict =>
  encodingOf(bytes) === "utf-8" && bytes[0] !== 0xef
    ? undefined
    : ["warning", "must be saved as UTF-8 without a byte order mark, or ssh cannot read it"];

const checkSshKey = (bytes: Buffer): Verdict =>
  checkForSsh(bytes) ??
  (bytes.includes("\r") || bytes.at(-1) !== 0x0a
    ? ["warning", "must have LF line ends, also after its last line, or ssh may refuse the key"]
    : undefined);

function checkJson(bytes: Buffer): Verdict {
  try {
    JSON.parse(decodeText(bytes));
    return undefined;
  } catch {
    return ["warning", "is not valid JSON; download it again, because no signature can be verified with it"];
  }
}

async function checkTls({ server, temporal, analysis }: ServerSettings): Promise<FileIssue[]> {
  const issues: FileIssue[] = [];
  const sections = [
    ["server.tls", server.tls, server.tls?.clientCaFile],
    ["temporal", temporal, temporal.caFile],
    ...analysis.providers.map(({ tls }, index) => [`analysis.providers.${index}`, tls, tls.caFile] as const),
  ] as const;
  for (const [path, files, caFile] of sections) {
    const [cert, key, ca] = await Promise.all([files?.certFile, files?.keyFile, caFile].map(pemIfReadable));
    for (const message of [cert && key && pairProblem(cert, key), ca && certificateProblem(ca)])
      if (message !== undefined) issues.push({ severity: "error", path, message });
  }
  return issues;
}

async function pemIfReadable(file: string | undefined): Promise<PemFile | undefined> {
  if (file === undefined) return undefined;
  const pem = await readPem(file).catch(() => undefined);
  return pem === undefined ? undefined : { file, pem };
}
