import { describe, expect, it, test } from "vitest";
import { enrollmentSnippet, withToken } from "../../../../src/domain/agents/enrollment-snippet.ts";
import { browserName, filled, labelsInWords, liveFirst, readLabels, tokenState } from "./token-words.ts";

const NOW = Date.parse("2026-11-29T02:00:00Z");
const [PAST, FUTURE] = ["2026-11-29T02:00:00Z", "2026-11-29T02:00:01Z"];

describe("the state of a token", () => {
  test.each([
    [null, null, "live"],
    [FUTURE, null, "live"],
    [PAST, null, "expired"],
    [PAST, PAST, "revoked"],
  ] as const)("ends %s, revoked %s: %s", (expiresAt, revokedAt, state) =>
    expect(tokenState({ expiresAt, revokedAt }, NOW)).toBe(state),
  );
  it("lists those that count first, and keeps the order", () => {
    const of = (name: string, revokedAt: string | null) => ({ name, expiresAt: null, revokedAt });
    const tokens = [of("a", PAST), of("b", null), of("c", PAST), of("d", null)];
    expect(liveFirst(tokens, NOW).map(({ name }) => name)).toEqual(["b", "d", "a", "c"]);
  });
});

describe("labels", () => {
  it("are one a line, and a value may hold the sign", () => {
    expect(readLabels("site=fra\n\n  tier = a=b \n")).toEqual({ site: "fra", tier: "a=b" });
    expect(readLabels("")).toEqual({});
    expect([labelsInWords({ site: "fra", tier: "a" }), labelsInWords({})]).toEqual(["site=fra, tier=a", "none"]);
  });
  it("that are none are said before anything is sent", () =>
    expect(() => readLabels("site")).toThrow(/"site".*key=value/));
});

it("puts a token where the server's own files have their place for it", () => {
  const snippet = enrollmentSnippet({ publicUrl: "https://fleet.example.com", transport: "websocket" });
  expect(filled(snippet.files, "myr_$&secret")).toEqual(withToken(snippet, "myr_$&secret").files);
  expect(filled(snippet.files, undefined)).toBe(snippet.files);
});

test.each([
  ["Mozilla/5.0 (X11; Linux x86_64; rv:130.0) Gecko/20100101 Firefox/130.0", "Firefox on Linux"],
  ["Mozilla/5.0 (Windows NT 10.0) AppleWebKit/537.36 Chrome/130.0 Safari/537.36 Edg/130.0", "Edge on Windows"],
  ["Mozilla/5.0 (iPhone; CPU iPhone OS 18_0 like Mac OS X) Version/18.0 Safari/604.1", "Safari on iOS"],
  ["curl/8.5.0", "curl"],
  [null, "unknown"],
])("%s is %s", (agent, name) => expect(browserName(agent)).toBe(name));
