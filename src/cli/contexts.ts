/**
 * The user's contexts file: `$MYRIARCH_CONFIG`, or else `myriarch/myrctl.yaml` under `$XDG_CONFIG_HOME` or
 * `~/.config`. It may contain tokens, so only its owner may read it.
 */
import { chmod, mkdir, rename, rm, stat, writeFile } from "node:fs/promises";
import { homedir } from "node:os";
import { dirname, join } from "node:path";
import { parseDocument, type Document } from "yaml";
import { z } from "zod";
import { readText } from "../files/read.ts";
import { UsageError } from "./usage-error.ts";

const server = z.strictObject({
  server: z.string().min(1),
  tokenFile: z.string().min(1).optional(),
  token: z.string().min(1).optional(),
  caFile: z.string().min(1).optional(),
});
const fileSchema = z.strictObject({
  current: z.string().optional(),
  contexts: z.record(z.string(), server).default({}),
});
export type StoredContext = z.output<typeof server>;
export type Contexts = { file: string; current?: string | undefined; byName: ReadonlyMap<string, StoredContext> };

export const CONTEXT_NAME = /^[A-Za-z0-9][\w.-]{0,62}$/;

export function contextsFile(env: NodeJS.ProcessEnv): string {
  const named = env["MYRIARCH_CONFIG"];
  if (named !== undefined && named !== "") return named;
  return join(env["XDG_CONFIG_HOME"] || join(env["HOME"] || homedir(), ".config"), "myriarch", "myrctl.yaml");
}

/**
 * Returns no contexts if the file is missing. Throws `UsageError` if it is invalid or exposes tokens to other users.
 */
export async function readContexts(env: NodeJS.ProcessEnv): Promise<Contexts> {
  const file = contextsFile(env);
  const document = await readDocument(file);
  return document === undefined ? { file, byName: new Map() } : parse(file, document);
}

/** Applies `change` and keeps comments. The file is replaced atomically, with mode 0600. */
export async function changeContexts(
  env: NodeJS.ProcessEnv,
  change: (document: Document, now: Contexts) => void,
): Promise<Contexts> {
  const file = contextsFile(env);
  const document = (await readDocument(file)) ?? parseDocument("");
  change(document, parse(file, document));
  const after = parse(file, document);
  await mkdir(dirname(file), { recursive: true, mode: 0o700 });
  const fresh = `${file}.${process.pid}.new`;
  try {
    await writeFile(fresh, document.toString(), { mode: 0o600 });
    await chmod(fresh, 0o600);
    await rename(fresh, file);
  } catch (error) {
    await rm(fresh, { force: true });
    throw new UsageError(`cannot write ${file}: ${(error as Error).message}`);
  }
  return after;
}

async function readDocument(file: string): Promise<Document | undefined> {
  const text = await readText(file).catch((error: NodeJS.ErrnoException) => {
    if (error.code === "ENOENT" || error.code === "ENOTDIR") return undefined;
    throw new UsageError(`cannot read ${file}: ${error.message}`);
  });
  if (text === undefined) return undefined;
  await refuseOpenFile(file);
  const document = parseDocument(text, { prettyErrors: false });
  // Report only the code: the parser's message could quote a line that contains a token.
  const [error] = document.errors;
  if (error !== undefined) throw new UsageError(`${file} is not valid YAML (${error.code}). Fix or delete the file.`);
  return document;
}

/** Refuses a file that other users can access, as ssh does for private keys. */
async function refuseOpenFile(file: string): Promise<void> {
  if (process.platform === "win32") return;
  const { mode } = await stat(file);
  if ((mode & 0o077) !== 0)
    throw new UsageError(`${file} may contain tokens and is accessible to other users. Run: chmod 600 ${file}`);
}

function parse(file: string, document: Document): Contexts {
  const parsed = fileSchema.safeParse(document.toJS() ?? {});
  if (!parsed.success) {
    const [issue] = parsed.error.issues;
    const keys = issue?.code === "unrecognized_keys" ? ` (unknown keys: ${issue.keys.join(", ")})` : "";
    throw new UsageError(
      `${file}: ${issue?.path.join(".") || "the file"} is invalid${keys}. See docs/reference/myrctl.md.`,
    );
  }
  return { file, current: parsed.data.current, byName: new Map(Object.entries(parsed.data.contexts)) };
}
