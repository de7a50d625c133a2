/** Selects the repository files to read, by name, mode and the ignore file. */
import { CONTRACT_DEFAULTS } from "../brand.ts";
import { ISSUE_CODES, type Issue, type IssueCode } from "./issue-codes.ts";
import { IGNORE_FILE, MAX_IGNORE_BYTES, parseIgnoreFile, type Ignores } from "./parse/ignore-file.ts";
import { compareText } from "./parse/plain-json.ts";

/** One entry at or below `gitops.path`; `path` is relative to it. `mode` is Git's: 100644, 100755, 120000, 160000. */
export type RepositoryEntry = { path: string; mode: string; size: number };
/** `bytes` is set only for files that are read. `oid` is the Git blob ID, if known: equal IDs mean equal content. */
export type RepositoryFile = RepositoryEntry & { bytes?: Uint8Array; oid?: string };
export type Limits = {
  maxFiles: number;
  maxYamlBytes: number;
  maxFileBytes: number;
  /** `gitops.path`. It is prepended to each issue's file, so that the path is relative to the repository's root. */
  base: string;
};
export const DEFAULT_LIMITS: Limits = {
  maxFiles: CONTRACT_DEFAULTS.maxFiles,
  maxYamlBytes: CONTRACT_DEFAULTS.maxYamlBytes,
  maxFileBytes: CONTRACT_DEFAULTS.maxFileBytes,
  base: "",
};

/** `skipped` files are only searched for objects that their author may believe are applied. All issues are errors. */
export type Selection = { objects: string[]; samples: string[]; skipped: string[]; issues: Issue[] };

/** Whether `selectFiles` needs the content of this entry. */
export const isIgnoreFile = ({ path, mode, size }: RepositoryEntry): boolean =>
  path === IGNORE_FILE && REGULAR.has(mode) && size <= MAX_IGNORE_BYTES;

/** Returns the files to read, sorted. Selects none if the repository exceeds its limit on file count or total size. */
export function selectFiles(files: readonly RepositoryFile[], limits: Limits): Selection {
  const ignores = readIgnoreFile(files, limits);
  if (typeof ignores !== "function") return { objects: [], samples: [], skipped: [], issues: [ignores] };
  const isKept = ({ path, mode }: RepositoryEntry): boolean =>
    path === IGNORE_FILE || !ignores(mode === "160000" ? `${path}/` : path);
  const relevant = files.filter(({ path, mode }) => !REGULAR.has(mode) || MAY_CONTAIN_OBJECTS.test(nameOf(path)));
  const kept = new Set(relevant.filter(isKept));
  // A file that is both ignored and not named like an object file is skipped on purpose, so it is not searched.
  const skipped = relevant.filter((file) =>
    kept.has(file) ? !isObjectFile(file.path) && !isSampleFile(file.path) : isObjectFile(file.path),
  );
  return { ...selectAmong([...kept], limits), skipped: withinSearchLimits(skipped) };
}

const nameOf = (path: string): string => path.slice(path.lastIndexOf("/") + 1);
/** YAML or JSON anywhere in the name, as in `a.YAML` and `a.yaml.txt`, or no extension at all. */
const MAY_CONTAIN_OBJECTS = /\.(?:ya?ml|json)\b|^[^.]+$/i;

function readIgnoreFile(files: readonly RepositoryFile[], limits: Limits): Ignores | Issue {
  const file = files.find(({ path, mode }) => path === IGNORE_FILE && REGULAR.has(mode));
  if (file === undefined) return () => false;
  const refuse = (message: string): Issue => fileIssue("invalid_ignore_file", withBase(limits, IGNORE_FILE), message);
  if (!isIgnoreFile(file)) return refuse(`the file has ${file.size} bytes; the limit is ${MAX_IGNORE_BYTES}`);
  if (file.bytes === undefined) throw new TypeError(`the content of ${IGNORE_FILE} is missing`);
  const parsed = parseIgnoreFile(file.bytes);
  return "ignores" in parsed ? parsed.ignores : { ...refuse(parsed.message), line: parsed.line };
}

const MAX_SEARCHED_FILES = 10_000;
const MAX_SEARCHED_BYTES = 16 * 1024 * 1024;

/** Ignored files first, because ignoring one removes its objects; then the smallest, because objects are small. */
function withinSearchLimits(entries: readonly RepositoryEntry[]): string[] {
  let left = MAX_SEARCHED_BYTES;
  return entries
    .filter(({ mode }) => REGULAR.has(mode))
    .map(({ path, size }) => ({ path, size, rank: isObjectFile(path) ? 0 : 1 }))
    .toSorted((a, b) => a.rank - b.rank || a.size - b.size || compareText(a.path, b.path))
    .slice(0, MAX_SEARCHED_FILES)
    .filter(({ size }) => (left -= size) >= 0)
    .map(({ path }) => path);
}

function selectAmong(entries: readonly RepositoryEntry[], limits: Limits): Omit<Selection, "skipped"> {
  const issues: Issue[] = [];
  const refuse = (code: IssueCode, path: string, message: string): void => {
    issues.push(fileIssue(code, withBase(limits, path), message));
  };
  for (const { path, mode } of entries) {
    if (!REGULAR.has(mode)) refuse("not_regular_file", path, NOT_REGULAR[mode] ?? "not a regular file");
  }
  const regular = entries.filter(({ mode }) => REGULAR.has(mode)).toSorted((a, b) => compareText(a.path, b.path));
  const yaml = regular.filter(({ path }) => isObjectFile(path) || isSampleFile(path));
  const total = yaml.reduce((sum, { size }) => sum + size, 0);
  if (yaml.length > limits.maxFiles) {
    refuse("too_many_files", "", `the repository has ${yaml.length} YAML files; the limit is ${limits.maxFiles}`);
  }
  if (total > limits.maxYamlBytes) {
    refuse(
      "repository_too_large",
      "",
      `the repository has ${total} bytes of YAML; the limit is ${limits.maxYamlBytes}`,
    );
  }
  if (yaml.length > limits.maxFiles || total > limits.maxYamlBytes) return { objects: [], samples: [], issues };
  const small = yaml.filter(({ path, size }) => {
    if (size > limits.maxFileBytes)
      refuse("file_too_large", path, `the file has ${size} bytes; the limit is ${limits.maxFileBytes}`);
    return size <= limits.maxFileBytes;
  });
  const paths = small.map(({ path }) => path);
  return { objects: paths.filter(isObjectFile), samples: paths.filter(isSampleFile), issues };
}

const REGULAR = new Set(["100644", "100755"]);
const NOT_REGULAR: Record<string, string> = {
  "120000": "symbolic links are not allowed",
  "160000": "submodules are not allowed",
};

/** As in a shell, `*.yaml` does not match a name that begins with a dot; folders that begin with one are left out. */
export function isObjectFile(path: string): boolean {
  const names = path.split("/");
  return isYamlName(names.at(-1)) && !names.some((name) => name.startsWith(".")) && names[0] !== "samples";
}

export function isSampleFile(path: string): boolean {
  const names = path.split("/");
  return names.length === 3 && names[0] === "samples" && names[1] === "agents" && isYamlName(names[2]);
}

const isYamlName = (name: string | undefined): boolean => name !== undefined && /^[^.].*\.ya?ml$/.test(name);

export const withBase = ({ base }: Limits, path: string): string =>
  [base, path].filter((part) => part !== "").join("/");

/** An issue that concerns a whole file. */
export const fileIssue = (code: IssueCode, file: string, message: string): Issue => ({
  code,
  severity: ISSUE_CODES[code].severity,
  file,
  line: 1,
  column: 1,
  path: "",
  message,
});

/** A suffix for the "no files to read" message, if there are object files and all are ignored. */
export const besidesIgnored = (entries: readonly RepositoryEntry[]): string =>
  entries.some(({ path }) => isObjectFile(path)) ? `, except those that ${IGNORE_FILE} lists` : "";
