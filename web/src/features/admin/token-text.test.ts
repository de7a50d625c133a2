import { describe, expect, it, test } from "vitest";
import { enrollmentSnippet, withToken } from "../../../../src/domain/agents/enrollment-snippet.ts";
import { activeFirst, browserName, filesWithToken, tokenState } from "./token-text.ts";

const NOW = Date.parse("2026-11-29T02:00:00Z");
const [PAST, FUTURE] = ["2026-11-29T02:00:00Z", "2026-11-29T02:00:01Z"];

describe("the state of a token", () => {
  test.each([
    [null, null, "active"],
    [FUTURE, null, "active"],
    [PAST, null, "expired"],
    [PAST, PAST, "revoked"],
  ] as const)("a token with expiresAt %s and revokedAt %s is %s", (expiresAt, revokedAt, state) =>
    expect(tokenState({ expiresAt, revokedAt }, NOW)).toBe(state),
  );
  it("lists active tokens first, and keeps the order", () => {
    const of = (name: string, revokedAt: string | null) => ({ name, expiresAt: null, revokedAt });
    const tokens = [of("a", PAST), of("b", null), of("c", PAST), of("d", null)];
    expect(activeFirst(tokens, NOW).map(({ name }) => name)).toEqual(["b", "d", "a", "c"]);
  });
});

it("replaces the placeholder in the server's files with a token", () => {
  const snippet = enrollmentSnippet({ publicUrl: "https://fleet.example.com", transport: "websocket" });
  expect(filesWithToken(snippet.files, "myr_$&secret")).toEqual(withToken(snippet, "myr_$&secret").files);
  expect(filesWithToken(snippet.files, undefined)).toBe(snippet.files);
});

test.each([
  ["Mozilla/5.0 (X11; Linux x86_64; rv:130.0) Gecko/20100101 Firefox/130.0", "Firefox on Linux"],
  ["Mozilla/5.0 (Windows NT 10.0) AppleWebKit/537.36 Chrome/130.0 Safari/537.36 Edg/130.0", "Edge on Windows"],
  ["Mozilla/5.0 (iPhone; CPU iPhone OS 18_0 like Mac OS X) Version/18.0 Safari/604.1", "Safari on iOS"],
  ["curl/8.5.0", "curl"],
  [null, "unknown client"],
])("the User-Agent %s is shown as %s", (agent, name) => expect(browserName(agent)).toBe(name));
