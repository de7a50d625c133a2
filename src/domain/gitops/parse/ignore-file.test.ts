import { expect, test } from "vitest";
import { repositoryOf } from "../../../../test/fixtures/invalid-repositories/repository.ts";
import { DEFAULT_LIMITS, selectFiles } from "../repository-files.ts";

const select = (patterns: string | Uint8Array, path = "a.yaml", mode = "100644") =>
  selectFiles(repositoryOf({ ".myriarchignore": patterns, [path]: "a: 1\n" }, { [path]: mode }), DEFAULT_LIMITS);

test.each([
  ["mkdocs.yml", "docs/mkdocs.yml", false],
  ["/mkdocs.yml", "docs/mkdocs.yml", true],
  ["\uFEFFcharts/\r\nx\r\n", "charts/a/b.yaml", false],
  ["Charts/", "charts/b.yaml", true],
  ["k8s/*\n!k8s/fleet.yaml", "k8s/fleet.yaml", true],
  ["**/*.values.*", "a/b/eu.values.yaml", false],
  ["# a.yaml\n[z-a\n\\", "a.yaml", true],
])("with the ignore patterns %j, whether %s is read is %s", (patterns, path, isRead) => {
  const { objects, issues } = select(patterns, path);
  expect([objects.includes(path), issues]).toEqual([isRead, []]);
});

test("an ignored link or submodule is no error", () => {
  expect(select("vendor/", "vendor", "160000").issues).toEqual([]);
  expect(select("link", "link", "120000").issues).toEqual([]);
  expect(select("link/", "link", "120000").issues).toMatchObject([{ code: "not_regular_file" }]);
});

test.each([
  ["too many bytes", "#".repeat(16 * 1024 + 1), 1],
  ["too many patterns", "a\n".repeat(201), 201],
  ["UTF-16", new Uint8Array([0xff, 0xfe, 0x61, 0]), 1],
])("an ignore file with %s is refused, and nothing is read", (_, patterns, line) => {
  expect(select(patterns)).toMatchObject({ objects: [], issues: [{ code: "invalid_ignore_file", line }] });
});
