import fc from "fast-check";
import { describe, expect, it } from "vitest";
import { decideSeed, IMAGE_PRECEDENCES, type SeedFacts, type SeedHistory } from "./image-seed.ts";

const at = (version: string, bytes = version) => ({ version, binarySha256: bytes });
const facts = (over: Partial<SeedFacts>): SeedFacts => ({
  image: at("0.161.0"),
  active: undefined,
  precedence: "newer",
  minimumVersion: undefined,
  history: "new",
  ...over,
});
const verdict = (over: Partial<SeedFacts>): string => {
  const decision = decideSeed(facts(over));
  return decision.do === "seed" ? "seed" : decision.because;
};
const OLDER = at("0.160.0");
const NEWER = at("0.162.0");
const REBUILT = at("0.161.0", "other bytes");
const SAME = at("0.161.0");

/** Columns: precedence, active collector, the image's history on the volume, and "seed" or the reason not to. */
const TABLE: [SeedFacts["precedence"], SeedFacts["active"], SeedHistory, string][] = [
  ["newer", undefined, "new", "seed"],
  ["newer", undefined, "ran", "seed"],
  ["newer", undefined, "taken_back", "seed"],
  ["newer", OLDER, "new", "seed"],
  ["newer", OLDER, "ran", "this image's collector already ran here and has since been replaced"],
  ["newer", OLDER, "taken_back", "this image's collector was rolled back earlier because it did not become healthy"],
  ["newer", NEWER, "new", "the active version is newer than the image"],
  ["newer", SAME, "new", "the image's collector is active"],
  ["newer", REBUILT, "new", "the active version is never overwritten with a different binary"],
  ["never", undefined, "new", "seed"],
  ["never", OLDER, "new", "imagePrecedence is never"],
  ["never", NEWER, "new", "imagePrecedence is never"],
  ["never", SAME, "new", "the image's collector is active"],
  ["never", REBUILT, "new", "imagePrecedence is never"],
  ["always", undefined, "new", "seed"],
  ["always", OLDER, "new", "seed"],
  ["always", OLDER, "ran", "seed"],
  ["always", NEWER, "new", "seed"],
  ["always", NEWER, "ran", "seed"],
  ["always", NEWER, "taken_back", "this image's collector was rolled back earlier because it did not become healthy"],
  ["always", SAME, "ran", "the image's collector is active"],
  ["always", REBUILT, "new", "the active version is never overwritten with a different binary"],
];

describe("the seed of a container's image", () => {
  it.each(TABLE)(
    "with precedence %s, active collector %j and history %s, the decision is: %s",
    (precedence, active, history, expected) => {
      expect(verdict({ precedence, active, history })).toBe(expected);
    },
  );

  it("an image below minimumVersion is installed only on an empty volume", () => {
    const minimumVersion = "0.161.1";
    expect(verdict({ active: OLDER, minimumVersion })).toContain("minimumVersion");
    expect(verdict({ active: NEWER, precedence: "always", minimumVersion })).toContain("minimumVersion");
    expect(verdict({ minimumVersion })).toBe("seed");
    expect(verdict({ active: OLDER, minimumVersion: "0.161.0" })).toBe("seed");
  });

  it("orders versions as versions, not as texts; a candidate is older than its release", () => {
    expect(verdict({ image: at("0.100.0"), active: at("0.99.0") })).toBe("seed");
    expect(verdict({ image: at("0.161.0-rc.1"), active: at("0.161.0") })).toMatchInlineSnapshot(
      `"the active version is newer than the image"`,
    );
  });

  it("once an image's collector is active, the next start keeps it, whatever the precedence", () => {
    const version = fc.constantFrom("0.9.0", "0.10.0", "1.0.0-rc.1", "1.0.0").map((it) => at(it));
    fc.assert(
      fc.property(
        version,
        fc.option(version, { nil: undefined }),
        fc.constantFrom(...IMAGE_PRECEDENCES),
        (image, active, precedence) => {
          const first = decideSeed(facts({ image, active, precedence }));
          const next = decideSeed(facts({ image, active: first.do === "seed" ? image : active, precedence }));
          expect(next.do).toBe("keep");
        },
      ),
    );
  });
});
