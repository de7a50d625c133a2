import { expect, onTestFinished, test, vi } from "vitest";
import { startOtlpReceiver } from "../../test/support/fakes/otlp-receiver.ts";
import { exportSpans } from "./export-spans.ts";

const commit = "ab".repeat(20);

async function sendOne(path: string, commitOf = async () => commit) {
  const receiver = await startOtlpReceiver();
  onTestFinished(receiver.close);
  const warn = vi.fn<() => void>();
  const { record, close } = exportSpans({ endpoint: receiver.url + path, service: "test", commitOf, log: { warn } });
  record({ name: "work", kind: "internal", subject: { commit }, startMs: 1, endMs: 2, attributes: {}, error: "x" });
  await close();
  return { spans: receiver.spans, isWarned: warn.mock.calls.length > 0 };
}

test.each(["/", "/v1/traces"])("close flushes pending spans to an endpoint that ends in %s", async (path) => {
  expect((await sendOne(path)).spans).toMatchObject([{ traceId: commit.slice(0, 32), status: { code: 2 } }]);
});

test("drops the span and logs a warning if the receiver rejects it or the database is down", async () => {
  expect(await sendOne("/elsewhere")).toEqual({ spans: [], isWarned: true });
  expect(await sendOne("", () => Promise.reject(new Error("away")))).toEqual({ spans: [], isWarned: true });
});
