/** Recognizes common errors. The result has only our own words and a status code, so it may go where a host's text must not. */

/** `%` stands for the component. `remedy`: what to do if no change caused it. */
export type ErrorCause = { headline: string; remedy: string };
type Row = [pattern: RegExp, headline: string, remedy: string];

/** Tested against the status alone, because a response's text can contain anything. */
const BY_STATUS: readonly Row[] = [
  [/^(?:401|Unauthenticated)$/, "The backend rejects the token of %", "Renew the exporter's token or password"],
  [/^(?:403|PermissionDenied)$/, "The backend denies access to %", "Check the permissions of the exporter's token"],
  [
    /^(?:404|405|Unimplemented)$/,
    "The backend does not serve the endpoint of %",
    "Check the endpoint's path, and that the backend takes this signal",
  ],
  [/^413$/, "The requests of % are too large for the backend", "Lower the batch size, or raise the backend's limit"],
  [/^(?:429|ResourceExhausted)$/, "The backend limits the data of %", "Check the backend's limits on rate and size"],
  [/^(?:4\d\d|InvalidArgument)$/, "The backend rejects the data of %", "Correct what the backend's answer names"],
  [/^5\d\d$/, "The backend of % fails", "Repair the backend"],
];
const BY_TEXT: readonly Row[] = [
  [
    /connection refused|actively refused/,
    "The backend of % refuses connections",
    "Check that the backend runs and listens on that port",
  ],
  [
    /no such host|produced zero addresses/,
    "The address of % does not resolve",
    "Check the endpoint's name and the host's DNS",
  ],
  [
    /x509:|tls:|HTTP response to HTTPS/,
    "The TLS connection of % fails",
    "Check the backend's certificate and the exporter's tls settings",
  ],
  [
    /deadline exceeded|Client\.Timeout|i\/o timeout|no route to host/,
    "The backend of % does not answer",
    "Check the backend and the network",
  ],
];
const OF_RECEIVERS: readonly Row[] = [
  [
    /^Failed to scrape|^Scrape failed/,
    "Receiver % cannot scrape a target",
    "Check the target and its scrape settings, or remove it in Git",
  ],
];

const statusIn = (error: string): string =>
  (/HTTP status(?: code)?:? (\d{3})\b/i.exec(error) ?? /\bcode = (\w+)/.exec(error))?.[1] ?? "";

/** Only a backend that runs, and has room, answers like this. */
export const isAnswerOfBackend = (error: string): boolean =>
  /^(?:4(?!08|29)\d\d|Unauthenticated|PermissionDenied|Unimplemented|InvalidArgument)$/.test(statusIn(error));

/** An unknown error may be, but a rejected token or an unreachable backend is not, the effect of what was sent. */
export const mayBeOfData = (error: string): boolean =>
  /^(?:4(?!0[1345])\d\d|500|InvalidArgument|ResourceExhausted)$/.test(statusIn(error)) ||
  causeOfError({ kind: "exporter", id: null }, error) === undefined;

export const causeOfLimiter = (id: string): ErrorCause => ({
  headline: `Processor ${id} refuses data, because the collector is at its memory limit`,
  remedy: "Raise the processor's limit in Git if the host has the memory, or spread the load over more hosts",
});

export const causeOfFullQueue = (receiver: string | null, exporter: string): ErrorCause => ({
  headline: `Receiver ${receiver} refuses data when the queue of ${exporter} is full`,
  remedy: "Check that the senders retry. If the queue stays full, check the exporter's backend",
});

export const causeOfUnreadLines = (id: string | null): ErrorCause => ({
  headline: `Receiver ${id} makes no records from the new lines of its files`,
  remedy: "Check that the receiver's operators can parse the lines, and correct them in Git",
});

export function causeOfError({ kind, id }: { kind: string; id: string | null }, error = ""): ErrorCause | undefined {
  const find = (rows: readonly Row[], text: string, suffix = ""): ErrorCause | undefined => {
    const row = rows.find(([pattern]) => pattern.test(text));
    return row && { headline: row[1].replace("%", () => id ?? "the collector") + suffix, remedy: row[2] };
  };
  if (kind !== "exporter") return kind === "receiver" ? find(OF_RECEIVERS, error) : undefined;
  const status = statusIn(error);
  return find(BY_STATUS, status, ` (${status})`) ?? find(BY_TEXT, error);
}
