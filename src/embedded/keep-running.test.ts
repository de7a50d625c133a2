import { expect, onTestFinished, test, vi } from "vitest";
import type { Child, Exit } from "./child.ts";
import { keepRunning, type Server } from "./keep-running.ts";

/** A fake server that exits when the test calls `end`. */
function createServer(): Server & { end(): void; stops: number } {
  let resolve: (exit: Exit) => void = () => undefined;
  const exited = new Promise<Exit>((done) => {
    resolve = done;
  });
  const end = (): void => resolve({ code: 1, signal: null });
  const server = {
    child: { exited } as Child,
    stops: 0,
    end,
    stop: async () => {
      server.stops += 1;
      end();
    },
  };
  return server;
}

test("a server that exits unexpectedly is restarted, even if the first restart fails", async () => {
  const [first, second] = [createServer(), createServer()];
  const starts: (Server | Error)[] = [first, new Error("not yet"), second];
  const lines: string[] = [];
  const running = await keepRunning(
    "Temporal",
    async () => {
      const next = starts.shift();
      if (next === undefined || next instanceof Error) throw next ?? new Error("one start too many");
      return next;
    },
    (line) => lines.push(line),
  );
  first.end();
  await expect.poll(() => running.current()).toBe(second);
  expect(lines).toEqual([expect.stringContaining("Temporal"), expect.stringMatching(/Temporal.*not yet/)]);
  await running.stop();
  expect(second.stops).toBeGreaterThan(0);
});

test("a stop during a restart also stops the new server, and starts no other", async () => {
  const [first, second] = [createServer(), createServer()];
  let finish: (server: Server) => void = () => undefined;
  let startsAgain = false;
  const starts = [
    async () => first,
    () => {
      startsAgain = true;
      return new Promise<Server>((resolve) => {
        finish = resolve;
      });
    },
  ];
  const running = await keepRunning(
    "PostgreSQL",
    () => starts.shift()?.() ?? Promise.reject(new Error("one start too many")),
    () => undefined,
  );
  first.end();
  await expect.poll(() => startsAgain).toBe(true);
  const stopped = running.stop();
  finish(second);
  await stopped;
  expect(second.stops).toBeGreaterThan(0);
  expect(starts).toEqual([]);
});

test("a failure of the first start is thrown to the caller", async () => {
  const failing = keepRunning(
    "x",
    () => Promise.reject(new Error("no binary")),
    () => undefined,
  );
  await expect(failing).rejects.toThrow("no binary");
});

test("a server is restarted after six probes in a row without an answer, and not after five", async () => {
  vi.useFakeTimers({ toFake: ["setInterval", "clearInterval"] });
  onTestFinished(() => void vi.useRealTimers());
  let probes = 0;
  const answers = () => (++probes === 6 ? Promise.resolve(true) : new Promise<boolean>(() => undefined));
  const running = await keepRunning(
    "x",
    async () => createServer(),
    () => undefined,
    { answers, everyMs: 1 },
  );
  const first = running.current();
  await vi.advanceTimersByTimeAsync(12);
  expect(first.stops).toBe(0);
  await vi.advanceTimersByTimeAsync(1);
  expect(first.stops).toBe(1);
  vi.useRealTimers();
  await expect.poll(() => running.current()).not.toBe(first);
  await running.stop();
});
