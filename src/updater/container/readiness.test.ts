import { describe, expect, it, onTestFinished } from "vitest";
import { parse } from "yaml";
import { ownLoopback } from "../../../test/support/page-steps.ts";
import { BASE_CONFIG } from "../../domain/agents/base-config.ts";
import { NO_RUNS, observeCollector } from "../../domain/updater/collector-runs.ts";
import { hasRealPipelines } from "../../domain/updater/readiness.ts";
import { systemClock } from "../clock.ts";
import { serveProbes } from "./probe-server.ts";
import { Readiness } from "./readiness.ts";

const ignore = (): void => undefined;

function setUp() {
  const config: unknown = { service: { pipelines: { logs: { receivers: ["otlp"] } } } };
  const world = {
    nowMs: 0,
    id: "a",
    runs: NO_RUNS,
    config,
    health: undefined as Promise<string | undefined> | string | undefined,
  };
  const watch = async () => {
    const collector = world.id === "" ? undefined : { id: world.id, supervisorPid: 1 };
    world.runs = observeCollector(world.runs, { atMs: world.nowMs, configStamp: "", collector, supervisorAlive: true });
    return { runs: world.runs, present: collector !== undefined };
  };
  const readiness = new Readiness({
    drainDelayMs: 10_000,
    watch,
    hasPipelines: async () => hasRealPipelines(world.config),
    healthProblem: async () => await world.health,
    clock: { ...systemClock, monotonicMs: () => world.nowMs, sleep: async (ms) => void (world.nowMs += ms) },
    log: { info: ignore, warn: ignore, error: ignore },
  });
  /** Process `id` runs for a while; the empty ID stands for none. */
  const run = async (id: string, seconds: number): Promise<void> => {
    world.id = id;
    for (let left = seconds; left > 0; left--, world.nowMs += 1_000) await watch();
  };
  const drainMs = async (): Promise<number> => {
    const before = world.nowMs;
    await readiness.drain(ignore);
    return world.nowMs - before;
  };
  return { world, readiness, run, drainMs };
}

describe("readiness", () => {
  it("fails on the idle configuration, which needs no drain", async () => {
    const { world, readiness, drainMs } = setUp();
    world.config = parse(BASE_CONFIG.body);
    expect(await readiness.probe()).toBe("the collector has no pipelines");
    expect(await drainMs()).toBe(0);
  });

  it("recovers after a drain once the next collector process runs", async () => {
    const { readiness, run, drainMs } = setUp();
    expect(await readiness.probe()).toBeUndefined();
    expect(await drainMs()).toBe(10_000);
    expect(await readiness.probe()).toBe("the collector is restarting");
    await run("b", 1);
    expect(await readiness.probe()).toBeUndefined();
  });

  it("recovers after a drain if the supervisor does not restart the collector", async () => {
    const { readiness, run, drainMs } = setUp();
    await drainMs();
    await run("a", 10);
    expect(await readiness.probe()).toBeUndefined();
  });

  it("counts the time since the first failed probe toward the drain", async () => {
    const { world, readiness, run, drainMs } = setUp();
    await readiness.probe();
    world.health = "returned 503";
    expect(await readiness.probe()).toBe("returned 503");
    await run("a", 4);
    expect(await drainMs()).toBe(6_000);
  });

  it("does not drain a collector that has exited", async () => {
    const { readiness, run, drainMs } = setUp();
    await readiness.probe();
    await run("", 1);
    expect(await drainMs()).toBe(0);
  });

  it.each([
    [3, "the collector keeps exiting"],
    [60, undefined],
  ])("after a crash at %i s reports: %s", async (seconds, problem) => {
    const { readiness, run } = setUp();
    await run("a", seconds);
    await run("", 5);
    await run("b", 2);
    expect(await readiness.probe()).toBe(problem);
    await run("b", 6);
    expect(await readiness.probe()).toBeUndefined();
  });

  it("fails a probe that was under way when the container began to stop", async () => {
    const { readiness } = setUp();
    const probing = readiness.probe();
    readiness.stop();
    expect(await probing).toBe("draining");
  });
});

describe("/readyz during a slow check", () => {
  async function serve({ isReady }: { isReady: boolean }) {
    const made = setUp();
    if (isReady) await made.readiness.probe();
    const check = Promise.withResolvers<string | undefined>();
    made.world.health = check.promise;
    const host = ownLoopback();
    onTestFinished(await serveProbes({ host, port: 13134 }, made.readiness));
    const status = async (): Promise<number> => (await fetch(`http://${host}:13134/readyz`)).status;
    return { ...made, check, status };
  }

  it.each(["finds a problem", "throws"])("keeps a ready container ready until the check %s", async (end) => {
    const { world, check, status } = await serve({ isReady: true });
    expect(await status()).toBe(200);
    world.health = new Promise(ignore);
    if (end === "throws") check.reject(new Error("unreadable"));
    else check.resolve("returned 503");
    await expect.poll(status).toBe(503);
  });

  it("does not make a container ready", async () => {
    const { check, status } = await serve({ isReady: false });
    expect(await status()).toBe(503);
    check.resolve(undefined);
    await expect.poll(status).toBe(200);
  });

  it("fails from the start of a drain until a check has seen the next collector", async () => {
    const { readiness, status } = await serve({ isReady: true });
    expect(await status()).toBe(200);
    await readiness.drain(async () => expect(await status()).toBe(503));
    expect(await status()).toBe(503);
  });

  it("fails once the check is stuck", async () => {
    const { world, status } = await serve({ isReady: true });
    expect(await status()).toBe(200);
    world.nowMs += 30_000;
    expect(await status()).toBe(503);
  });
});
