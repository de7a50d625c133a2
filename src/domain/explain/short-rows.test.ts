import fc from "fast-check";
import { expect, it } from "vitest";
import { PHASES } from "../rollout/phases.ts";
import { siftRows, type RowFilter, type ShortRow } from "./short-rows.ts";

const maybe = <T>(arbitrary: fc.Arbitrary<T>) => fc.option(arbitrary, { nil: undefined });
const few = <T>(...all: T[]) => maybe(fc.subarray(all, { minLength: 1 }));
const PHASE = ["pending", "failed", "succeeded"] as const;
const rows = fc
  .array(
    fc.record({
      host: fc.constantFrom("us-1", "US-2", "eu-1"),
      wave: fc.constantFrom(null, 0, 1),
      phase: fc.constantFrom(...PHASE),
      failureClass: fc.constantFrom(null, "health", "preflight"),
      step: fc.constantFrom(null, "verifying"),
      offline: fc.boolean(),
      failure: fc.boolean(),
    }),
    { maxLength: 30 },
  )
  .map((all) => all.map((row, ord): ShortRow => ({ ...row, ord, id: String(ord), sinceMs: 0, direction: "forward" })));
const filters = fc.record<RowFilter>({
  phases: few(...PHASE),
  waves: few(null, 0, 1),
  classes: few("health", "preflight"),
  steps: few("verifying"),
  host: maybe(fc.constantFrom("us", "1", "")),
  offline: maybe(fc.boolean()),
  failure: maybe(fc.boolean()),
  ids: few("0", "1", "2"),
});
const WHOLE = { afterOrd: -1, limit: 1_000 };

it("counts in each facet exactly the rows that its filter would show", () => {
  fc.assert(
    fc.property(rows, filters, (all, filter) => {
      const { facets, matching, rows: found } = siftRows(all, filter, WHOLE);
      const shown = (other: RowFilter): number => siftRows(all, { ...filter, ...other }, WHOLE).rows.length;
      expect(found).toHaveLength(matching);
      for (const phase of PHASES)
        expect(facets.phase.find(({ value }) => value === phase)?.count ?? 0).toBe(shown({ phases: [phase] }));
      for (const wave of [null, 0, 1])
        expect(facets.wave.find(({ value }) => value === wave)?.count ?? 0).toBe(shown({ waves: [wave] }));
      for (const failureClass of ["health", "preflight"])
        expect(facets.failureClass.find(({ value }) => value === failureClass)?.count ?? 0).toBe(
          shown({ classes: [failureClass] }),
        );
      expect(facets.step[0]?.count ?? 0).toBe(shown({ steps: ["verifying"] }));
      expect([facets.offline, facets.failure]).toEqual([shown({ offline: true }), shown({ failure: true })]);
    }),
  );
});

it("pagination returns every matching row exactly once", () => {
  fc.assert(
    fc.property(rows, filters, fc.integer({ min: 1, max: 7 }), (all, filter, limit) => {
      const seen: ShortRow[] = [];
      for (let afterOrd = -1; ;) {
        const page = siftRows(all, filter, { afterOrd, limit });
        seen.push(...page.rows);
        expect(page.matching).toBe(siftRows(all, filter, WHOLE).matching);
        if (page.rows.length < limit) break;
        afterOrd = page.rows.at(-1)?.ord ?? 0;
      }
      expect(seen).toEqual(siftRows(all, filter, WHOLE).rows);
    }),
  );
});
