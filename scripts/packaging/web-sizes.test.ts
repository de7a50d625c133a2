import { describe, expect, it } from "vitest";
import { checkSizes, pagesOf, type Chunk } from "./web-sizes.ts";

const MANIFEST: Record<string, Chunk> = {
  "index.html": { file: "main.js", isEntry: true, imports: ["_shared"], css: ["main.css"] },
  _shared: { file: "shared.js" },
  "src/features/overview/overview-page.tsx": {
    file: "overview.js",
    src: "src/features/overview/overview-page.tsx",
    isDynamicEntry: true,
    imports: ["_shared"],
  },
  "src/features/rollouts/rollout-page.tsx": {
    file: "rollout.js",
    src: "src/features/rollouts/rollout-page.tsx",
    isDynamicEntry: true,
    css: ["rollout.css"],
  },
};
const sizes = (of: Record<string, number>) => pagesOf(MANIFEST, (file) => of[file] ?? 0);

describe("sizes of pages", () => {
  it("counts each file of a page once: the entry, shared chunks, the page's own chunk and its styles", () => {
    expect(
      sizes({ "main.js": 1, "shared.js": 10, "overview.js": 100, "rollout.js": 1000, "main.css": 2, "rollout.css": 3 }),
    ).toEqual([
      { name: "src/features/overview/overview-page.tsx", js: 111, css: 2, first: true },
      { name: "src/features/rollouts/rollout-page.tsx", js: 1011, css: 5, first: false },
    ]);
  });
  it.each([
    [{ "overview.js": 200_000 }, []],
    [
      { "overview.js": 200_001 },
      ["src/features/overview/overview-page.tsx loads 200001 bytes of JavaScript, 200000 are allowed"],
    ],
    [
      { "rollout.js": 250_001 },
      ["src/features/rollouts/rollout-page.tsx loads 250001 bytes of JavaScript, 250000 are allowed"],
    ],
    [{ "rollout.css": 20_001 }, ["src/features/rollouts/rollout-page.tsx loads 20001 bytes of CSS, 20000 are allowed"]],
  ])("checks %o against the limits", (of, said) => {
    expect(checkSizes(sizes(of))).toEqual(said);
  });
  it("reports a build that has no overview page", () => {
    expect(checkSizes([])).toMatchInlineSnapshot(`
      [
        "the build has no overview page: its budget could not be checked",
      ]
    `);
  });
});
