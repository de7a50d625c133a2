/** The configuration, error codes and metrics that docs/operate/depots.md shows exist. */
import { readFileSync } from "node:fs";
import { expect, test } from "vitest";
import { createTestNode } from "../../test/support/worlds/depot.ts";
import { parseDepotConfig } from "../../src/depot/config.ts";
import { readMetrics } from "../../src/depot/metrics.ts";
import { ERRORS } from "../../src/domain/errors.ts";

const page = readFileSync(new URL("../../docs/operate/depots.md", import.meta.url), "utf8");

test("the example configuration is valid", () => {
  const [, text = ""] = /```yaml\n(.*?)```/s.exec(page) ?? [];
  expect(parseDepotConfig(text, "depot.yaml")).toMatchObject({ nodeId: "depot-1", bandwidth: { out: 50 * 1024 ** 2 } });
});

test("every depot_* name on the page is an error code or a metric", async () => {
  const it = await createTestNode();
  const { text } = await readMetrics(it.node);
  await it.remove();
  const metrics = Array.from(text.matchAll(/^# TYPE (\w+) /gm), ([, name = ""]) => name);
  const names = Array.from(page.matchAll(/`(depot_\w+)/g), ([, name = ""]) => name);
  expect(names.length).toBeGreaterThan(10);
  expect(names.filter((name) => !metrics.includes(name) && !(name in ERRORS))).toEqual([]);
});
