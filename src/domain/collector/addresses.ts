/** Splits an endpoint into the part that may be shown and the parts that are only compared. */
export type Address = {
  scheme: string;
  user: string;
  /** The normalized host, port, path and query. It is only compared, never shown. */
  place: string;
  /** Host and port. Undefined if they cannot be reliably separated from the rest. */
  shown: string | undefined;
};

const ADDRESS = /^(?:([a-z][a-z\d+]*):\/\/\/?)?(?:([^/?#]*)@)?([\w.-]+|\[[\da-f:]+\])(?::(\d{1,5}))?([/?#][^@]*)?$/i;
const DEFAULT_PORTS = new Map([
  ["http", "80"],
  ["https", "443"],
]);

export const plainHost = (host: string): string =>
  /^(?:127\.0\.0\.1|\[::1\])$/.test(host) ? "localhost" : host.toLowerCase();

export function addressOf(text: string): Address {
  const [, written = "", user = "", host, port, rest = ""] = ADDRESS.exec(text) ?? [];
  if (host === undefined) {
    const [, scheme = "", place = ""] = /^(?:(https?):\/\/)?(.*?)\/?$/s.exec(text) ?? [];
    return { scheme, user: "", place, shown: undefined };
  }
  const scheme = written.toLowerCase();
  const place = `${plainHost(host)}:${port ?? DEFAULT_PORTS.get(scheme) ?? ""}${rest.replace(/\/$/, "")}`;
  const hasHost = !/^(?:unix|file)/.test(scheme);
  return { scheme, user, place, shown: hasHost ? `${host}${port === undefined ? "" : `:${port}`}` : undefined };
}
