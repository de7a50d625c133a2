/** Formats a quickstart failure for the user. */

/** Error types that indicate a bug. Only these are printed with a stack trace. */
const BUGS = [TypeError, RangeError, ReferenceError, SyntaxError];

/** The message with its causes, and what to do about a port that is taken. */
export function explainFailure(error: unknown): string {
  if (!(error instanceof Error)) return String(error);
  if (error.cause === undefined && BUGS.some((kind) => error instanceof kind)) return error.stack ?? error.message;
  let text = error.message;
  for (let { cause } = error; cause instanceof Error; { cause } = cause)
    if (!text.includes(cause.message)) text += `: ${cause.message}`;
  const address = /EADDRINUSE.*?([\d.]+:\d+)/.exec(text)?.[1];
  return address === undefined
    ? text
    : `${text}\nAnother program is listening on ${address}. Start the quickstart again, and it will choose a free port.`;
}
