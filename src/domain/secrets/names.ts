/**
 * The names under which secrets are found. They follow the fields that collector components declare as
 * `configopaque.String`, and add those that components leave as plain strings, such as SNMP's `community`.
 */

/**
 * Both kinds are masked. Only a `certain` secret is reported by validation and replaced by import, because replacing an
 * ordinary setting would break the collector.
 */
export type Certainty = "certain" | "possible";

const KEY_KINDS =
  "api|access|private|secret|license|account|shared|ingest|ingestion|instrumentation|app|application|" +
  "certificate|signing|hmac|encryption|subscription|insert|write|master|auth";
const CERTAIN = new RegExp(
  "(?:passw(?:or)?d|passphrase)$|^(?:tokens|passwords|secrets|community|communities|x_honeycomb_team)$|" +
    `(?:^|_)(?:pwd|secret|(?:access|api|auth)?token|authorization|credentials?|creds|cookie|key_pem|shared_access_signature|(?:${KEY_KINDS})_?keys?)$`,
);
const POSSIBLE =
  /token|passw(?:or)?d|passphrase|secret|authorization|cookie|credential|(?:api|access|private)_?key|signature|(?:^|_)(?:pass|jwt|pem)$/;

/** `clientSecret` and `Client-Secret` become `client_secret`. */
export const normalized = (name: string): string => name.replaceAll(/(?<=[a-z\d])(?=[A-Z])|[. -]/g, "_").toLowerCase();

/** `token_file` and `token_url` describe a secret, and do not contain one. */
export const describesSecret = (name: string): boolean =>
  /(?:file|filename|key_name|path|header|type|url|endpoint|ttl|expiry|scheme)$/i.test(name);

export function certaintyOfName(name: string): Certainty | undefined {
  // `key.pem` is a file.
  if (name.endsWith(".pem")) return undefined;
  const words = normalized(name);
  if (CERTAIN.test(words)) return "certain";
  return POSSIBLE.test(words) && !describesSecret(words) ? "possible" : undefined;
}

export const isSecretKey = (name: string): boolean => certaintyOfName(name) !== undefined;

/** Collectors treat every header value as opaque, because a vendor can use any name for its key. */
export const certaintyOfHeader = (name: string): Certainty =>
  /token|secret|passw|auth(?!ority)|cookie|key$/i.test(name) ? "certain" : (certaintyOfName(name) ?? "possible");

/** Whether a name is a secret only below this parent, such as `key` below `api`. Both arguments must be normalized. */
export const isSecretField = (parent: string, name: string): boolean =>
  /^(?:(?:api|tls_config|solarwindsapmsettings(?:\/.*)?) key|htpasswd inline|required_header value|sasl_xauth2 bearer|tpm (?:owner_)?auth)$/.test(
    `${parent} ${name}`,
  );

export const isHeadersKey = (name: string): boolean => /(?:^|_)headers$/.test(name);

/** The value is an address, of which only the credential is secret. */
export const isConnectionKey = (name: string): boolean =>
  /(?:^|_)(?:dsn|data_?source(?:_name)?|connection(?:_string)?|conn_str)$/.test(name);

/** The value is OTTL, SQL or a regular expression. Those mention passwords in order to remove them. */
export const isExpressionKey = (name: string): boolean =>
  /(?:^|_)(?:statements?|conditions?|regexp?|patterns?|expr|replacement|blocked_values|log_record|bodies|sql)$/.test(
    name,
  );

const UUID = /^[0-9a-f]{8}(?:-[0-9a-f]{4}){3}-[0-9a-f]{12}$/i;

/** Names have few switches between letters and digits, or between cases. UUIDs identify agents. */
export const looksGenerated = (word: string): boolean =>
  /^[\w+=-]{20,}$/.test(word) &&
  !UUID.test(word) &&
  (word.match(/[A-Za-z]\d|\d[A-Za-z]|[a-z][A-Z](?![a-z]{2})/g)?.length ?? 0) >= 3;
