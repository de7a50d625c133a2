import { expect, test } from "vitest";
import { stepOf } from "../../test/support/page-steps.ts";

test.each([
  ["Create a token", "An enrollment token"],
  ["Enroll", "A host"],
])("the enrollment page's step %j has the commands that the host tests run from the install page", (step, tested) => {
  expect(stepOf("docs/operate/enrollment.md", step)).toBe(stepOf("docs/install.md", tested).replace("npx ", ""));
});
