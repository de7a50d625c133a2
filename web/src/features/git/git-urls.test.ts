import { expect, test } from "vitest";
import { commitUrl, fileUrl } from "./git-urls.ts";

const links = { commit: "https://h/commit/{commit}", file: "https://h/browse/{path}?at={commit}", line: "#{line}" };
const COMMIT = "91d07aa000";

test("a commit is linked only by its hash, and only to a known host", () => {
  expect(commitUrl(links, COMMIT)).toBe(`https://h/commit/${COMMIT}`);
  expect([commitUrl(links, "main"), commitUrl(null, COMMIT), commitUrl(undefined, COMMIT)]).toEqual([null, null, null]);
});

test.each<[string | null, string, number | undefined, string | null]>([
  [COMMIT, "deploy/fleets/a.yaml", 12, `https://h/browse/deploy/fleets/a.yaml?at=${COMMIT}#12`],
  [COMMIT, "a b/#?$&{commit}.yaml", undefined, `https://h/browse/a%20b/%23%3F%24%26%7Bcommit%7D.yaml?at=${COMMIT}`],
  [COMMIT, "", 1, null],
  [COMMIT, "../a.yaml", 1, null],
  [null, "a.yaml", 1, null],
])("at commit %s, the file %j with line %s has the URL %s", (commit, path, line, url) => {
  expect(fileUrl(links, commit, path, line)).toBe(url);
});
