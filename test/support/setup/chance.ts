/**
 * Property tests use a fixed seed, so that runs are repeatable. To try other cases, set `MYRIARCH_SEED` to a number or
 * to `random`. A failure prints the seed that reproduces it.
 */
import fc from "fast-check";

const wanted = process.env["MYRIARCH_SEED"] ?? "20261130";
if (wanted !== "random") {
  const seed = Number(wanted);
  if (!Number.isSafeInteger(seed)) throw new Error(`MYRIARCH_SEED must be a whole number or "random", not ${wanted}`);
  fc.configureGlobal({ seed });
}
