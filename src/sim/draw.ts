/**
 * Repeatable randomness. Every decision has a name, and its result depends only on the seed and that name, never on
 * the order in which hosts ask, which varies with the network.
 */
import { hash } from "node:crypto";

type Question = readonly (string | number)[];

const digestOf = (seed: number, question: Question): Buffer =>
  hash("sha256", JSON.stringify([seed, ...question]), "buffer");

/** A number in [0, 1). */
export const draw = (seed: number, ...question: Question): number =>
  digestOf(seed, question).readUIntBE(0, 6) / 2 ** 48;

/** Ten bytes, the amount that `uuidV7` needs. */
export const drawBytes = (seed: number, ...question: Question): Uint8Array => digestOf(seed, question).subarray(0, 10);

/** A permutation of 0 to `count` - 1, determined by the seed and `question`. Any prefix is a uniform sample. */
export function shuffled(count: number, seed: number, ...question: Question): number[] {
  const keys = Array.from({ length: count }, (_, i) => draw(seed, ...question, i));
  return Array.from({ length: count }, (_, i) => i).toSorted((a, b) => (keys[a] ?? 0) - (keys[b] ?? 0));
}
