/**
 * Checks that an executor may use the secret that it names. Only the server's `executors.secrets` decides, and only
 * for its URL prefixes: Git may name a secret but must not choose where it is sent. This is a warning, because CI
 * does not know the server's configuration.
 */
import { checkPrefix } from "../../updater/allowed-url.ts";
import type { Issue } from "../issue-codes.ts";
import { locatedOf, report, type LocatedOf, type Revision } from "../revision.ts";

/** One entry of `executors.secrets`: the secret and the URLs below which it may be sent. */
export type SecretRule = { kind: "env" | "file"; name: string; urlPrefixes: readonly string[] };
export type SecretRules = readonly SecretRule[];

/**
 * Why an executor may not use its secret, or undefined if it may. It enforces at run time the rules that
 * `checkSecretNames` warns about.
 */
export function whySecretRefused(spec: ExecutorSpec, rules: SecretRules): string | undefined {
  const refused = usesOf(spec).find((use) => !isAllowed(use, rules));
  return refused && whyRefused(refused, rules);
}

type ExecutorSpec = LocatedOf<"Executor">["object"]["spec"];
type Use = { field: string[]; kind: SecretRule["kind"]; name: string; url: string };

/** One `secret_not_allowed` for each secret of an executor that no rule allows at the executor's URL. */
export function checkSecretNames(revision: Revision, rules: SecretRules): Issue[] {
  return locatedOf(revision, "Executor").flatMap((located) =>
    usesOf(located.object.spec)
      .filter((use) => !isAllowed(use, rules))
      .map((use) => refused(located, use, rules)),
  );
}

function usesOf({ awx, webhook }: ExecutorSpec): Use[] {
  const uses: [string[], SecretRule["kind"], string | undefined, string | undefined][] = [
    [["awx", "tokenFile"], "file", awx?.tokenFile, awx?.url],
    [["awx", "tokenEnv"], "env", awx?.tokenEnv, awx?.url],
    [["webhook", "secretFile"], "file", webhook?.secretFile, webhook?.url],
    [["webhook", "secretEnv"], "env", webhook?.secretEnv, webhook?.url],
  ];
  return uses.flatMap(([field, kind, name, url]) =>
    name === undefined || url === undefined ? [] : [{ field: ["spec", ...field], kind, name, url }],
  );
}

const rulesOf = ({ kind, name }: Use, rules: SecretRules): SecretRules =>
  rules.filter((rule) => rule.kind === kind && rule.name === name);

const isAllowed = (use: Use, rules: SecretRules): boolean =>
  rulesOf(use, rules).some(({ urlPrefixes }) => urlPrefixes.some((prefix) => isAtOrBelow(use.url, prefix)));

/**
 * True if the origin is the same, and the path equals the prefix or is below it on a segment boundary. False for a path
 * that a server could read as path traversal.
 */
function isAtOrBelow(text: string, prefix: string): boolean {
  const [url, allowed] = [URL.parse(text), URL.parse(prefix)];
  if (url === null || allowed === null || !checkPrefix(text.replace(/[?#].*$/s, "")).allowed) return false;
  const base = allowed.pathname.replace(/\/+$/, "");
  return url.origin === allowed.origin && (url.pathname === base || url.pathname.startsWith(`${base}/`));
}

function whyRefused(use: Use, rules: SecretRules): string {
  const what = `${use.kind === "env" ? "the environment variable" : "the file"} ${use.name}`;
  return rulesOf(use, rules).length > 0
    ? `${what} may not be sent to ${new URL(use.url).origin}: the URL matches none of its urlPrefixes; the executor cannot be used`
    : `the server's configuration does not allow ${what}; the executor cannot be used`;
}

function refused(located: LocatedOf<"Executor">, use: Use, rules: SecretRules): Issue {
  const { origin } = new URL(use.url);
  return report(located, {
    code: "secret_not_allowed",
    path: use.field,
    at: "value",
    message: whyRefused(use, rules),
    hint: `on the server: executors.secrets: [{${use.kind}: ${use.name}, urlPrefixes: ["${origin}/"]}]`,
  });
}
