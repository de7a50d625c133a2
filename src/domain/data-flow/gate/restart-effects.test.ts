import { expect, test } from "vitest";
import { abandonedByAdoption, shapeOfChange } from "./restart-effects.ts";

test("changes have one shape only if they differ in values that they leave alone", () => {
  const text = (host: string, id: string, directory: string) => `host: ${host}\n${id}:\n  directory: ${directory}\n`;
  const shape = (host: string, id = "otlp/1", to = "/q1") => shapeOfChange(text(host, id, "/q1"), text(host, id, to));
  const others = [shape("web-22"), shape("web-1", "otlp/2"), shape("web-1", "otlp/1", "/q2")];
  expect(others.map((it) => it === shape("web-1"))).toEqual([true, false, false]);
});

const config = (directory: string, id = "otlp", storage: string | null = "file_storage") => ({
  receivers: { filelog: { storage } },
  exporters: { [id]: storage === null ? {} : { sending_queue: { storage } } },
  extensions: { [storage ?? "file_storage"]: { directory } },
  service: { pipelines: { logs: { receivers: ["filelog"], exporters: [id] } } },
});

test.each([
  ["the same queue", config("/a"), []],
  ["a reference", config("${env:DIR}"), []],
  ["a renamed storage", config("/a", "otlp", "file_storage/b"), []],
  ["another directory", config("/b"), ["filelog", "otlp"]],
  ["another ID", config("/a", "otlp/b"), ["otlp"]],
  ["no storage", config("/a", "otlp", null), ["filelog", "otlp"]],
])("an adoption with %s", (_, after, expected) => {
  expect(abandonedByAdoption(config("/a"), after).map(({ id }) => id)).toEqual(expected);
});
