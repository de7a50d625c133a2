/**
 * Secrets that change while programs run. A secret's file contains the value in use, then one `accept: VALUE` line for
 * each other value that is still, or already, valid. Both are in one file so that one write changes them together.
 */
import { failure, isFailure } from "../errors.ts";
import { headerProblem } from "../text/secret-text.ts";

/** The first value is used for sending and signing. All values are accepted. */
export type SecretValues = readonly [string, ...string[]];
/** A fixed value, or a function that returns the present one. */
export type Current<T> = T | (() => T);
/** The values of `secrets.keyFile` as bytes. */
export type Keys = Current<readonly Uint8Array[]>;

/** The present value. Do not keep it beyond one request. */
export const currentOf = <T extends string | readonly unknown[]>(it: Current<T>): T =>
  typeof it === "function" ? it() : it;

/** The key that signs and encrypts now. */
export function keyInUse(keys: Keys): Uint8Array {
  const [key] = currentOf(keys);
  if (key === undefined) throw new TypeError("signing and encryption require a key");
  return key;
}

/**
 * How often a secret file is reread. Polling detects updates to a mounted Kubernetes Secret, which a file watch misses.
 */
export const REREAD_MS = 1_000;

/**
 * Splits a secret's text into its values. If one is empty, fails with `config_invalid`, which names `where` but no
 * value.
 */
export function secretValues(text: string, where: string): SecretValues {
  const [first = "", ...others] = text.split(/^[ \t]*accept:/m).map((value) => value.trim());
  if (first === "" || others.includes("")) throw malformed(where);
  return [first, ...others];
}

/** As `secretValues`, for tokens that are sent in an HTTP header. */
export function tokenValues(text: string, where: string): SecretValues {
  const values = secretValues(text, where);
  const problem = values.map(headerProblem).find(Boolean);
  if (problem === undefined) return values;
  const rotation = /[\r\n]/.test(text) ? '; to accept a second token, write "accept: VALUE"' : "";
  throw failure("config_invalid", { issues: `${where} ${problem}${rotation}` });
}

const malformed = (where: string): Error =>
  failure("config_invalid", {
    issues: `${where}: put the current value on the first line, and "accept: VALUE" on each further line`,
  });

export type RotatingSecret = {
  /** Returns the same array instance until the values change. */
  values: () => SecretValues;
  /** Rereads the secret. Invalid content is reported once, and the previous values stay in use. */
  reread: () => Promise<void>;
};
type Report = (level: "info" | "warn", fields: object, message: string) => void;

/** Reads the secret once. Unlike a later `reread`, this first read throws on failure. */
export async function openRotatingSecret(
  source: string,
  read: () => Promise<SecretValues>,
  report: Report,
): Promise<RotatingSecret> {
  let values = await read();
  let problem: string | undefined;
  let reading: Promise<void> | undefined;
  const readAgain = async (): Promise<void> => {
    try {
      const next = await read();
      // A new multi-line value is most likely a forgotten "accept:". Using it would lock out both the old and the new
      // secret.
      if (next.some((value) => value.includes("\n") && !values.includes(value))) throw malformed(source);
      if (problem === undefined && JSON.stringify(next) === JSON.stringify(values)) return;
      [values, problem] = [next, undefined];
      report("info", { source, values: next.length }, "secret reloaded");
    } catch (error) {
      if (!isFailure(error)) throw error;
      if (problem === error.message) return;
      problem = error.message;
      report("warn", { source, problem }, "secret not reloaded; the previous values stay in use");
    }
  };
  return {
    values: () => values,
    // One read at a time: a slow one must not bring older values back.
    reread: () => (reading ??= readAgain().finally(() => void (reading = undefined))),
  };
}
