import { readFileSync } from "node:fs";
import { expect, test } from "vitest";
import { WAITS } from "../../src/domain/rollout/admission/admit.ts";
import { INTENTS, RULES } from "../../src/domain/rollout/blockers.ts";

test("the documented table of blockers matches the engine's rules", () => {
  const page = readFileSync(new URL("../../docs/reference/blockers.md", import.meta.url), "utf8");
  const documented = [...page.matchAll(/^\| `(\w+)` \| .+ \| (.+) \| (.+) \| (.+) \|$/gm)].map((row) => row.slice(1));
  expect(documented).toEqual(
    Object.entries(RULES).map(([kind, { blocks, liftedBy, inheritedBy }]) => [
      kind,
      blocks === INTENTS ? "all" : blocks.join(", "),
      liftedBy === "override" ? "resume with a reason" : liftedBy,
      inheritedBy,
    ]),
  );
});

test("the documented waits match the engine's, in the same order", () => {
  const page = readFileSync(new URL("../../docs/reference/blockers.md", import.meta.url), "utf8");
  const documented = [...page.matchAll(/^\| `(\w+)` \| [^|]+ \|$/gm)].map((row) => row[1]);
  expect(documented).toEqual(Object.keys(WAITS));
});
