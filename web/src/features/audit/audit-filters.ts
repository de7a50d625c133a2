/** Converts the audit log's filters between the URL, the API and the form fields. */

/** URL parameters with their labels. All but `row` are also API parameters. */
const FILTERS = {
  principal: "principal",
  token: "token",
  action: "action",
  object: "object",
  outcome: "outcome",
  from: "from",
  to: "before",
  row: "entries up to",
} as const;
export type AuditFilter = keyof typeof FILTERS;
const NAMES = Object.keys(FILTERS) as AuditFilter[];

/** An invalid value is passed on, so that the page shows the API's error instead of an unfiltered list. */
export function auditQuery(params: URLSearchParams): string {
  const query = new URLSearchParams();
  for (const name of NAMES) {
    const value = params.get(name) ?? "";
    if (value === "") continue;
    // The cursor is exclusive.
    if (name === "row") query.set("cursor", /^\d{1,17}$/.test(value) ? String(BigInt(value) + 1n) : value);
    else query.set(name, value);
  }
  return query.toString();
}

/** Describes the filters, such as `principal "ana" and outcome "refused"`. Empty if there are none. */
export const filterText = (params: URLSearchParams): string =>
  NAMES.flatMap((name) => (params.get(name) ? [`${FILTERS[name]} "${params.get(name)}"`] : [])).join(" and ");

/** Formats a time as `2026-11-29 02:14:07Z`. The audit log is always in UTC. */
export const timestamp = (at: string): string => `${at.slice(0, 19).replace("T", " ")}Z`;

/** A `datetime-local` field has no time zone. Here it means UTC. */
export const fromField = (text: string): string => (text === "" ? "" : `${text.slice(0, 16)}:00Z`);
export const toField = (text: string): string => {
  const at = Date.parse(text);
  return Number.isNaN(at) ? "" : new Date(at).toISOString().slice(0, 16);
};
