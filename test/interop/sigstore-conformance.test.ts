/** Each case of `npm run test:conformance` as a test. Skipped with a notice if the fixtures are missing. */
import { describe, expect, it } from "vitest";
import { allChecks, ask, expectsFixtures, isRight } from "../../scripts/testing/conformance-cases.ts";

const checks = expectsFixtures ? allChecks() : [];

describe.skipIf(!expectsFixtures)("recorded verdicts", () => {
  it.each(checks)(
    "$group: $name gets its recorded verdict (accepted: $accept, refused on purpose: $onPurpose)",
    async (check) => {
      const answer = await ask(check);
      expect(isRight(check, answer), `exit ${answer.code}: ${answer.line}`).toBe(true);
    },
  );

  it("cover all known cases", () => {
    const count = (some: (name: string) => boolean) => checks.filter(({ name }) => some(name)).length;
    // Each local bundle is verified twice: by exact identity and by pattern.
    expect([count((name) => name.startsWith("ok-")), count((name) => name.startsWith("bad-"))]).toEqual([10, 40]);
    expect(checks.filter(({ group }) => group === "upstream suite")).toHaveLength(140);
    expect(checks.filter(({ onPurpose }) => onPurpose !== undefined)).toHaveLength(10);
  });
});
