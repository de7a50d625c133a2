import { mkdtempSync, rmSync, writeFileSync } from "node:fs";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { afterEach, beforeEach, describe, expect, it } from "vitest";
import { virtualClock } from "../../../test/support/worlds/updater-host.ts";
import { openFailedHashes } from "./failed-hashes.ts";
import type { Clock } from "../clock.ts";
import { systemFiles } from "../disk/files.ts";

const LENGTH_MS = 600_000;
let root: string;
beforeEach(() => void (root = mkdtempSync(join(tmpdir(), "updater-backoff-"))));
afterEach(() => rmSync(root, { recursive: true, force: true }));
const open = async (clock: Clock) =>
  await openFailedHashes(
    { folder: root, files: systemFiles, log: { info: () => undefined, warn: () => undefined, error: () => undefined } },
    clock,
    LENGTH_MS,
  );

describe("a package that failed", () => {
  it("waits exactly its backoff, tracked by content hash [U31][H11]", async () => {
    const clock = virtualClock();
    const backoff = await open(clock);
    await backoff.remember("aa", "health: 503");
    expect(backoff.of("aa")).toEqual({
      cause: "health: 503",
      notBefore: new Date(Number(clock.nowNanos() / 1_000_000n) + LENGTH_MS).toISOString(),
    });
    expect(backoff.of("bb")).toBeUndefined();
    clock.advance(LENGTH_MS - 1);
    expect(backoff.of("aa")).toBeDefined();
    clock.advance(1);
    expect(backoff.of("aa")).toBeUndefined();
  });

  it("after a restart in the same boot, waits for what is left", async () => {
    const clock = virtualClock();
    await (await open(clock)).remember("aa", "x");
    clock.advance(400_000);
    const again = await open(clock);
    expect(again.of("aa")).toBeDefined();
    clock.advance(200_000);
    expect(again.of("aa")).toBeUndefined();
  });

  it("after a reboot, waits for the stored remainder, regardless of the clocks [H11]", async () => {
    const clock = virtualClock();
    const before = await open(clock);
    await before.remember("aa", "x");
    clock.advance(400_000);
    await before.store();
    const rebooted = { ...virtualClock(), bootId: "boot-2", monotonicMs: () => 5 };
    expect((await open(rebooted)).of("aa")).toBeDefined();
    const later = { ...rebooted, monotonicMs: () => 5 };
    const backoff = await open(later);
    later.monotonicMs = () => 5 + 200_000;
    expect(backoff.of("aa")).toBeUndefined();
  });

  it("is never kept longer than configured, whatever the file says", async () => {
    const clock = virtualClock();
    writeFileSync(
      join(root, "backoff.json"),
      JSON.stringify({
        bootId: "boot-1",
        failures: [{ contentHash: "aa", cause: "x", untilMonotonicMs: 9e15, remainingMs: 9e15 }],
      }),
    );
    const backoff = await open(clock);
    clock.advance(LENGTH_MS);
    expect(backoff.of("aa")).toBeUndefined();
  });

  it("is in backoff even if that cannot be stored", async () => {
    const said: string[] = [];
    const writeDurably = async () => {
      throw Object.assign(new Error("no space"), { code: "ENOSPC" });
    };
    const log = {
      info: () => undefined,
      warn: () => undefined,
      error: (_: object, text: string) => void said.push(text),
    };
    const backoff = await openFailedHashes(
      { folder: root, files: { ...systemFiles, writeDurably }, log },
      virtualClock(),
      LENGTH_MS,
    );
    await backoff.remember("aa", "health: 503");
    expect(backoff.of("aa")).toMatchObject({ cause: "health: 503" });
    expect(said).toHaveLength(1);
  });

  it("is forgotten after 32 newer failures, so that a hostile server cannot fill the disk", async () => {
    const clock = virtualClock();
    const backoff = await open(clock);
    for (let content = 0; content < 40; content++) await backoff.remember(`hash-${content}`, "x");
    const again = await open(clock);
    const waiting = Array.from({ length: 40 }, (_, content) => again.of(`hash-${content}`) !== undefined);
    expect(waiting).toEqual([...Array<boolean>(8).fill(false), ...Array<boolean>(32).fill(true)]);
  });

  it("is forgotten if the file is truncated, which does not prevent startup", async () => {
    writeFileSync(join(root, "backoff.json"), '{"bootId"');
    expect((await open(virtualClock())).of("aa")).toBeUndefined();
  });
});
