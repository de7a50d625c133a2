/** The hosts that lack a variable or file, for `plan` and a rollout's status. */
import { plural } from "../../domain/plural.ts";
import type { UnresolvedReference } from "../../domain/api-schemas/diagnostics.ts";

const MAX_NAMED = 10;

export const unresolvedLines = (it: { unresolvedReferences?: readonly UnresolvedReference[] | undefined }): string[] =>
  (it.unresolvedReferences ?? []).map(({ reference, count, hosts }) => {
    const names = hosts.slice(0, MAX_NAMED).map(({ hostName }) => hostName);
    const more = count > names.length ? ` and ${count - names.length} more` : "";
    return `${reference} would fail ${plural(count, "host")}: ${names.join(", ")}${more}`;
  });
