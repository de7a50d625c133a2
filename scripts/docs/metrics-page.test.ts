/**
 * docs/reference/metrics.md matches the metric registries and the alerts. After a change: node
 * scripts/generate-metrics.ts
 */
import { readFileSync } from "node:fs";
import { expect, test } from "vitest";
import { METRICS_PAGE, metricsIn, metricsPage, readAlerts } from "../generate-metrics.ts";

const ROOT = new URL("../../", import.meta.url);
const alerts = readAlerts();

test("the page is what the generator writes", async () => {
  expect(readFileSync(METRICS_PAGE, "utf8")).toBe(await metricsPage());
});

test.each(alerts)("the alert $alert links to an existing heading", ({ annotations: { page } }) => {
  const [file = "", anchor = ""] = page.split("#");
  const headings = Array.from(readFileSync(new URL(file, ROOT), "utf8").matchAll(/^#+ (.+)$/gm), ([, title = ""]) =>
    title.toLowerCase().replaceAll(" ", "-"),
  );
  expect(headings).toContain(anchor);
});

test("metricsIn finds the metric names in an expression, and maps histogram series to their histogram", () => {
  expect(
    metricsIn('sum(rate(myriarch_a_seconds_count{x="y"}[5m])) / max(depot_b) > myriarch_c_timestamp_seconds'),
  ).toEqual(["myriarch_a_seconds", "depot_b", "myriarch_c_timestamp_seconds"]);
});
