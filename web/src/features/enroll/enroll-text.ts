/** The text of an enrollment token's fields. Pure. */
import { Problem } from "../../api/api.ts";

export const DEFAULT_DISTRIBUTION = "otelcol-contrib";

/** Inserts the token in place of the server's placeholder. */
export const withToken = (text: string, token: string): string => text.replaceAll("<enrollment token>", () => token);

export const TOKEN_NAME_FIELD = {
  name: "name",
  type: "text",
  autoComplete: "off",
  spellCheck: false,
  pattern: "[A-Za-z0-9][A-Za-z0-9._\\-]{0,62}",
  title: "1 to 63 letters, digits, dots, dashes or underscores, starting with a letter or digit",
} as const;

/** Token names are unique, also among revoked tokens, so the default ends with the time in UTC. */
export function defaultTokenName(fleet: string, now: number): string {
  const time = new Date(now).toISOString().slice(0, 19).replaceAll(/[-:]/g, "").replace("T", "-");
  return `${(fleet || "hosts").slice(0, 47)}-${time}`;
}

/** Parses one `key=value` per line. Throws a `Problem` that names the first invalid line. */
export function parseLabels(text: string): Record<string, string> {
  const lines = text.split("\n").flatMap((line) => line.trim() || []);
  return Object.fromEntries(
    lines.map((line) => {
      const at = line.indexOf("=");
      if (at < 1) throw new Problem(400, { code: "not_sent", detail: `the label "${line}" must be key=value` });
      return [line.slice(0, at).trim(), line.slice(at + 1).trim()];
    }),
  );
}

export const labelLines = (labels: Record<string, string>): string[] =>
  Object.entries(labels).map((pair) => pair.join("="));
