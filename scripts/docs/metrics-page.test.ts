/** docs/reference/metrics.md says what the registries and the alerts say. After a change: node scripts/generate-metrics.ts */
import { readFileSync } from "node:fs";
import { expect, test } from "vitest";
import { METRICS_PAGE, metricsIn, metricsPage, readAlerts } from "../generate-metrics.ts";

const ROOT = new URL("../../", import.meta.url);
const alerts = readAlerts();

test("the page is what the generator writes", async () => {
  expect(readFileSync(METRICS_PAGE, "utf8")).toBe(await metricsPage());
});

test.each(alerts)("$alert leads to a heading that exists", ({ annotations: { page } }) => {
  const [file = "", anchor = ""] = page.split("#");
  const headings = Array.from(readFileSync(new URL(file, ROOT), "utf8").matchAll(/^#+ (.+)$/gm), ([, title = ""]) =>
    title.toLowerCase().replaceAll(" ", "-"),
  );
  expect(headings).toContain(anchor);
});

test("names are found in expressions; the parts of a histogram are the histogram", () => {
  expect(
    metricsIn('sum(rate(myriarch_a_seconds_count{x="y"}[5m])) / max(depot_b) > myriarch_c_timestamp_seconds'),
  ).toEqual(["myriarch_a_seconds", "depot_b", "myriarch_c_timestamp_seconds"]);
});
