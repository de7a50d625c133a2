/** Describes the tokens that a revocation covers or spares. */
import type { CreatedToken, KeptToken } from "../access/revocation.ts";

export const tokenNames = (tokens: readonly CreatedToken[]): string =>
  tokens.map(({ kind, name }) => `${kind}/${name}`).join(", ");

const KEPT: Record<KeptToken["reason"], string> = {
  requested: "Still valid, as requested",
  caller: "Still valid, because they are your own token or were created with it",
  has_hosts: "Still valid, because revoking them would cut off hosts",
};

/** One sentence for each reason. */
export const describeKept = (kept: readonly KeptToken[]): string[] =>
  Array.from(Map.groupBy(kept, ({ reason }) => reason)).map(
    ([reason, tokens]) => `${KEPT[reason]}: ${tokenNames(tokens)}.`,
  );
