/** Rules that give a kind of knowledge to a few modules, so that no other module grows a copy that then drifts. */
export type Source = { file: string; text: string };

export type OwnerRule = {
  /** Completes "only its owners may …". */
  what: string;
  /** The pieces of code that do it. `code` has no comment lines. */
  find: (code: string) => string[];
  /** Files, or folders with a final slash. */
  owners: readonly string[];
  /** What other modules do instead. */
  advice: string;
  /** A test shows that the rule refuses and accepts these. */
  examples: { refused: readonly string[]; accepted: readonly string[] };
};

/** A `find` for patterns with the flag `g`. */
export const matching =
  (...patterns: RegExp[]): OwnerRule["find"] =>
  (code) =>
    patterns.flatMap((pattern) => code.match(pattern) ?? []);

const owns = (owner: string, file: string): boolean => (owner.endsWith("/") ? file.startsWith(owner) : file === owner);

/** One line for each file that breaks the rule, and for each owner that no longer needs to be one. */
export function problemsOf({ what, find, owners, advice }: OwnerRule, sources: readonly Source[]): string[] {
  const found = sources.flatMap(({ file, text }) => {
    const [piece] = find(text.replaceAll(/^[ \t]*(?:\/\/|\/?\*).*$/gm, ""));
    return piece === undefined ? [] : { file, piece: piece.replaceAll(/\s+/g, " ") };
  });
  return [
    ...found
      .filter(({ file }) => !owners.some((owner) => owns(owner, file)))
      .map(({ file, piece }) => `${file} may not ${what}: ${piece}\n  ${advice}`),
    ...owners
      .filter((owner) => !found.some(({ file }) => owns(owner, file)))
      .map((owner) => `${owner} does not ${what}. Remove it from the rule's owners in scripts/owners.`),
  ];
}
