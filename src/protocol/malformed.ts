/** A peer sent an invalid OpAMP message. The error names the violated rule and never includes the content. */
export class Malformed extends Error {
  override readonly name = "Malformed";
}

export const malformed = (rule: string, cause?: unknown): Malformed =>
  new Malformed(rule, cause === undefined ? undefined : { cause });
