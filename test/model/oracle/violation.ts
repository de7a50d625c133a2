/** The number of a guarantee in docs/guarantees.md, or one of the promises beside them. */
export type Guarantee =
  | 1
  | 2
  | 3
  | 4
  | 5
  | 6
  | 7
  | 9
  | 10
  | 11
  | 12
  | "revocation"
  | "freeze"
  | "window"
  | "liveness"
  | "error";

export class Violation extends Error {
  readonly guarantee: Guarantee;
  /** The rule that was broken, without names and values: equal rules are taken for the same fault. */
  readonly rule: string;

  constructor(guarantee: Guarantee, rule: string, details: string) {
    super(`${rule}: ${details}`);
    this.guarantee = guarantee;
    this.rule = rule;
  }
}
