/**
 * A watched collector is stored as an unknown agent with a flag. Both are checked, because the previous release updates
 * the kind without clearing the flag.
 */
export const isWatched = (a: string): string => `(${a}.watched and ${a}.kind = 'unknown')`;
export const agentKind = (a: string): string => `case when ${isWatched(a)} then 'watched' else ${a}.kind end`;

/** The group of a watched collector in the report: its build and its configuration. */
export const watchedGroup = (a: string): string =>
  `left(encode(sha256(convert_to(concat_ws(e'\\n', ${a}.service_name, ${a}.version, ${a}.watched_config), 'UTF8')), 'hex'), 12)`;

/**
 * SQL condition: the agent has the OpAMP capability ReportsHealth. Without it, `healthy` is false for lack of a report.
 */
export const reportsHealth = (a: string): string => `(${a}.capabilities & 2048 <> 0)`;
