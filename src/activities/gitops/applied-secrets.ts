/** Finds out which of a revision's secrets the server has applied before. Only the others block the revision. */
import type { Change } from "../../domain/gitops/change.ts";
import type { GitObject } from "../../domain/gitops/kinds.ts";
import { knownSecrets } from "../../domain/gitops/known-secrets.ts";
import {
  isInComment,
  isSecretIssue,
  reportedSecrets,
  secretKeysOf,
  tolerateSecrets,
} from "../../domain/gitops/tolerated-secrets.ts";
import type { Verdict } from "../../domain/gitops/validate.ts";
import { sha256 } from "../../store/commit/withheld-stops.ts";
import type { Db } from "../../store/database.ts";
import { findReplacedSecrets, readAppliedVersions, saveReplacedSecrets } from "../../store/gitops/applied-secrets.ts";

export async function tolerateAppliedSecrets(db: Db, verdict: Verdict): Promise<Verdict> {
  if (!verdict.issues.some(isSecretIssue)) return verdict;
  const flows = knownSecrets(verdict.objects);
  const reported = reportedSecrets(verdict, flows);
  const unseen = new Set([...reported.values()].flat().map(sha256));
  for (const digest of await findReplacedSecrets(db, [...unseen])) unseen.delete(digest);
  const names = new Set([...reported.keys()].map(({ kind, name }) => `${kind}/${name}`));
  for await (const versions of readAppliedVersions(db, [...names])) {
    for (const key of secretKeysOf(versions, flows)) unseen.delete(sha256(key));
    if (unseen.size === 0) break;
  }
  return tolerateSecrets(
    verdict,
    (issue) => isInComment(issue) || reported.get(issue)?.every((key) => !unseen.has(sha256(key))) === true,
  );
}

/** Call it when `change` replaces the applied objects. */
export async function noteReplacedSecrets(tx: Db, applied: readonly GitObject[], change: Change): Promise<void> {
  const names = new Set([...change.changed, ...change.removed]);
  const replaced = applied.filter(({ kind, name }) => names.has(`${kind}/${name}`));
  await saveReplacedSecrets(tx, secretKeysOf(replaced, knownSecrets(applied)).map(sha256));
}
