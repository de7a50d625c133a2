import { expect, test } from "vitest";
import { COMPONENTS_PAGE } from "./components-page.ts";

test("docs/reference/components.md is what npm run generate:references writes", async () => {
  await expect(COMPONENTS_PAGE).toMatchFileSnapshot("../../docs/reference/components.md");
});
