/**
 * Converts errors of artifact activities into failures typed by catalog code. The catalog decides whether they are
 * retried.
 */
import { ApplicationFailure, CancelledFailure } from "@temporalio/common";
import { isFailure } from "../../domain/errors.ts";

/** Permanent errors are not retried. Unknown errors are retried as `internal`, without their message. */
export function asActivityFailure(error: unknown): Error {
  if (error instanceof ApplicationFailure || error instanceof CancelledFailure) return error;
  if (!isFailure(error))
    return ApplicationFailure.create({ type: "internal", message: "internal error; see the worker log" });
  return ApplicationFailure.create({
    type: error.code,
    message: error.message,
    nonRetryable: error.handling === "halt",
  });
}

type Log = { error(fields: object, message: string): void };
type Activities = Record<string, (...args: never[]) => Promise<unknown>>;

/** Wraps each activity so that its errors go through `asActivityFailure`. Logs the unknown errors that this hides. */
export function withActivityFailures<T extends Activities>(activities: T, log: Log): T {
  const wrapped = Object.entries(activities).map(([name, activity]) => [
    name,
    async (...args: never[]) => {
      try {
        return await activity(...args);
      } catch (error) {
        // A cancellation is expected, so it is not logged.
        if (!isFailure(error) && !(error instanceof CancelledFailure))
          log.error({ err: error, activity: name }, "activity failed");
        throw asActivityFailure(error);
      }
    },
  ]);
  return Object.fromEntries(wrapped) as T;
}
