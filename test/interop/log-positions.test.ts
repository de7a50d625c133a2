/** A real `file_log` is stopped while it holds lines, with and without the updater's pin. */
import { readdirSync, readFileSync, renameSync, rmSync, statSync, utimesSync, writeFileSync } from "node:fs";
import { join } from "node:path";
import { gzipSync } from "node:zlib";
import { describe, it, type TestContext } from "vitest";
import { statOf } from "../../src/updater/queues/position-file.ts";
import { GAP_MS } from "../../src/updater/queues/skipped-lines.ts";
import { eventually } from "../support/eventually.ts";
import { skipPeers } from "../support/processes/peers.ts";
import { lines, PATIENT, POSITIONS, startHost, type Faults } from "../support/worlds/log-file-host.ts";

const cannotRun = skipPeers() !== undefined || process.platform !== "linux";

describe.skipIf(cannotRun).concurrent("a full queue", () => {
  it("costs lines at a restart without the updater", async (test) => {
    const host = await startHost(test);
    host.backend.isUp = false;
    host.write(0, 2_000);
    await host.refuses();
    await host.restart();
    host.backend.isUp = true;
    await test.expect.poll(() => host.backend.lines, PATIENT).toEqual(test.expect.arrayContaining(["<0>", "<1999>"]));
    test.expect(new Set(host.backend.lines).size).toBeLessThan(2_000);
  });

  it.for(["app.log", "app.log.1.gz"])("costs no line of %s in several restarts", async (name, test) => {
    const host = await startHost(test);
    const { reportsSkipped } = host.startGuard();
    host.backend.isUp = false;
    writeFileSync(join(host.folder, name), name.endsWith(".gz") ? gzipSync(lines(0, 2_000)) : lines(0, 2_000));
    for (const signal of ["SIGINT", "SIGKILL", "SIGINT"] as const) {
      await host.refuses();
      await host.is("pinned");
      await host.restart(signal);
      test.expect(await reportsSkipped()).toBe(false);
    }
    host.backend.isUp = true;
    await host.delivers(2_000);
    await host.is("plain");
    const storage = join(host.folder, "storage");
    await test.expect
      .poll(() => readdirSync(storage).toSorted(), PATIENT)
      .toEqual(["exporter_otlp_http__logs", POSITIONS, `${POSITIONS}.myriarch-spare`]);
    test.expect(statSync(join(storage, POSITIONS)).mode & 0o777).toBe(0o600);
  });

  it("costs no line of a file that is rotated twice before a restart", async (test) => {
    const host = await startHost(test);
    const log = join(host.folder, "app.log");
    const rotate = () => (writeFileSync(`${log}.1.gz`, gzipSync(readFileSync(log))), rmSync(log));
    host.startGuard();
    host.backend.isUp = false;
    host.write(0, 2_000);
    await host.refuses();
    await host.is("pinned");
    rotate();
    host.write(2_000, 3_000);
    renameSync(`${log}.1.gz`, `${log}.2.gz`);
    rotate();
    await host.restart();
    host.backend.isUp = true;
    await host.delivers(3_000);
  });

  it.for([
    ["app.log.1", true],
    ["app.log.old", false],
  ] as const)(
    "whether its lines count as kept if their file became %s before the pin",
    async ([name, isKept], test) => {
      const host = await startHost(test);
      const guard = host.startGuard();
      host.write(0, 100);
      await host.delivers(100);
      await guard.seesSafeSave();
      const resume = await guard.suspend();
      host.backend.isUp = false;
      host.write(100, 9_000);
      await host.refuses();
      const path = join(host.folder, name);
      renameSync(join(host.folder, "app.log"), path);
      resume();
      await guard.check();
      await host.is("pinned");
      if (!isKept)
        await test.expect
          .poll(() => guard.reportsKept().then(() => guard.warnings), PATIENT)
          .toContainEqual({ files: [path] });
      await test.expect.poll(guard.reportsKept, PATIENT).toBe(isKept);
    },
  );

  it.for(["compress", "copytruncate"])("keeps its lines, and says so, after a rotation with %s", async (mode, test) => {
    const host = await startHost(test);
    const guard = host.startGuard();
    host.write(0, 100);
    await host.delivers(100);
    await guard.seesSafeSave();
    host.backend.isUp = false;
    host.write(100, 2_000);
    await host.refuses();
    await host.is("pinned");
    await test.expect.poll(guard.reportsKept, PATIENT).toBe(true);
    host.compress("app.log.1.gz", lines(0, 2_000), mode === "compress" ? "app.log" : undefined);
    writeFileSync(join(host.folder, "app.log"), lines(2_000, 2_100));
    await test.expect.poll(guard.reportsKept, PATIENT).toBe(true);
    await host.restart();
    host.backend.isUp = true;
    await host.delivers(2_100);
  });

  it("keeps its lines, and says so, if a rotation deletes an old file", async (test) => {
    const host = await startHost(test);
    const guard = host.startGuard();
    const path = join(host.folder, "app.log.7.gz");
    host.compress("app.log.7.gz", lines(0, 300));
    utimesSync(path, 1, 1);
    await host.delivers(300);
    await guard.seesSafeSave();
    await guard.seesSafeSave();
    host.backend.isUp = false;
    host.write(300, 2_000);
    await host.refuses();
    await host.is("pinned");
    await test.expect.poll(guard.reportsKept, PATIENT).toBe(true);
    rmSync(path);
    await test.expect.poll(guard.reportsKept, PATIENT).toBe(true);
  });

  it("does not count its lines as kept if a new file is renamed behind the pin", async (test) => {
    const host = await startHost(test);
    const guard = host.startGuard();
    await guard.seesSafeSave();
    host.backend.isUp = false;
    host.write(0, 9_000);
    await host.refuses();
    await host.is("pinned");
    await test.expect.poll(guard.reportsKept, PATIENT).toBe(true);
    const path = join(host.folder, "app.log.bak");
    renameSync(join(host.folder, "app.log"), path);
    await guard.check();
    await test.expect
      .poll(() => guard.reportsKept().then(() => guard.warnings), PATIENT)
      .toContainEqual({ files: [path] });
    test.expect(await guard.reportsKept()).toBe(false);
  });

  it("is reported if a file is deleted during a pinned restart", async (test) => {
    const host = await startHost(test);
    const guard = host.startGuard();
    host.write(0, 100);
    await host.delivers(100);
    await guard.seesSafeSave();
    host.backend.isUp = false;
    host.write(100, 2_000);
    await host.refuses();
    await host.is("pinned");
    await test.expect.poll(guard.reportsKept, PATIENT).toBe(true);
    await host.stop("SIGINT");
    const path = join(host.folder, "app.log");
    rmSync(path);
    await host.start();
    await test.expect.poll(guard.reportsSkipped, PATIENT).toBe(true);
    test.expect(guard.warnings).toContainEqual({ receiver: "file_log/shop/api", files: [path] });
  });

  it("is pinned before a stop, in room that was reserved for a full disk", async (test) => {
    const host = await startHost(test);
    const { check, end } = host.startGuard();
    const path = join(host.folder, "storage", POSITIONS);
    const spare = await eventually("room is reserved", () => statOf(`${path}.myriarch-spare`));
    await end();
    test.expect(512 * statSync(path).blocks).toBeGreaterThanOrEqual(statSync(`${path}.myriarch-spare`).size);
    host.backend.isUp = false;
    writeFileSync(join(host.folder, "app.log.1.gz"), gzipSync(lines(0, 2_000)));
    await host.refuses();
    await check();
    await host.is("pinned");
    test.expect(statSync(path).ino).toBe(spare.ino);
    await host.restart();
    host.backend.isUp = true;
    await host.delivers(2_000);
  });

  it("is unpinned by a new updater that cannot read the collector for ten minutes", async (test) => {
    const host = await startHost(test);
    const { end } = host.startGuard();
    host.backend.isUp = false;
    host.write(0, 2_000);
    await host.is("pinned");
    await end();
    const { check, warnings, faults } = host.startGuard({ hasNoMetrics: true });
    await check();
    await host.is("pinned");
    faults.aheadMs = 600_000;
    await host.is("plain");
    await test.expect.poll(() => warnings, PATIENT).toContainEqual({ file: join(host.folder, "storage", POSITIONS) });
  });

  it("repeats no line once it has drained, although the updater was restarted", async (test) => {
    const host = await startHost(test);
    const { end: endGuard } = host.startGuard();
    host.backend.isUp = false;
    host.write(0, 2_000);
    await host.is("pinned");
    await endGuard();
    host.startGuard();
    host.backend.isUp = true;
    await host.delivers(2_000);
    await host.is("plain");
    await host.restart();
    host.write(2_000, 2_001);
    await host.delivers(2_001);
    test.expect(host.backend.lines).toHaveLength(2_001);
  });
});

describe.skipIf(cannotRun).concurrent("a restart before the pin", () => {
  const RECEIVER = "file_log/shop/api";

  /** Restarts the collector in the middle of `name`, unseen by a guard that has seen it deliver 100 lines. */
  async function skipLines(test: TestContext, name: string, faults: Partial<Faults> = {}) {
    const host = await startHost(test);
    const first = host.startGuard(faults);
    host.write(0, 100);
    await host.delivers(100);
    await first.seesSafeSave();
    const resume = await first.suspend();
    host.backend.isUp = false;
    if (name === "app.log") host.write(100, 2_000);
    else host.compress(name, lines(100, 2_000));
    await host.refuses();
    await host.restart();
    return { host, first, resume };
  }

  it.for(["app.log", "app.log.1.gz"])("is followed by one that repeats the lines of %s", async (name, test) => {
    const { host, first, resume } = await skipLines(test, name);
    resume();
    await first.restartsCollector();
    host.backend.isUp = true;
    await host.delivers(2_000);
    await host.is("plain");
    test.expect(host.backend.lines.filter((it) => it === "<0>")).toHaveLength(1);
    test.expect([await first.reportsSkipped(), first.restarts()]).toEqual([false, 1]);
  });

  it("needs no restart of the updater's if another comes first", async (test) => {
    const { host, first, resume } = await skipLines(test, "app.log.1.gz");
    host.backend.isUp = true;
    first.faults.refusal = "an update is in progress";
    resume();
    await first.findsSkip();
    await host.is("pinned");
    await host.restart();
    await host.delivers(2_000);
    await host.is("plain");
    test.expect([await first.reportsSkipped(), first.restarts()]).toEqual([false, 0]);
  });

  it.for([
    ["stops", "before"],
    ["stops", "after"],
    ["crashes", "before"],
    ["crashes", "after"],
  ] as const)("is repaired by a new updater if the old one %s %s finding it", async ([how, when], test) => {
    const { host, first, resume } = await skipLines(test, "app.log.1.gz", { refusal: "not yet" });
    host.backend.isUp = true;
    if (when === "after") {
      resume();
      await first.findsSkip();
      await host.is("pinned");
    }
    await (how === "stops" ? first.end() : first.crash());
    const next = host.startGuard();
    await next.restartsCollector();
    await host.delivers(2_000);
    test.expect(await next.reportsSkipped()).toBe(false);
  });

  it("is repaired if it interrupts the rotated copy of a file that was read", async (test) => {
    const host = await startHost(test);
    const guard = host.startGuard();
    host.write(0, 100);
    await host.delivers(100);
    await guard.seesSafeSave();
    const resume = await guard.suspend();
    host.backend.isUp = false;
    host.compress("app.log.1.gz", lines(0, 2_000), "app.log");
    await host.refuses();
    await host.restart();
    host.backend.isUp = true;
    resume();
    await guard.restartsCollector();
    await host.delivers(2_000);
  });

  it("is repaired if the receiver reads in batches, and another file is renamed meanwhile", async (test) => {
    const host = await startHost(test, { max_concurrent_files: 4 });
    const guard = host.startGuard();
    // A receiver keeps only its last batch open.
    for (const n of [2, 3, 4, 5]) writeFileSync(join(host.folder, `app.log.${n}`), lines(n - 2, n - 1));
    host.write(4, 100);
    await host.delivers(100);
    await guard.seesSafeSave();
    const resume = await guard.suspend();
    host.backend.isUp = false;
    host.compress("app.log.1.gz", lines(100, 2_000));
    await host.refuses();
    await host.restart();
    host.backend.isUp = true;
    await host.drains();
    resume();
    await guard.findsSkip();
    await host.is("pinned");
    renameSync(join(host.folder, "app.log"), join(host.folder, "app.log.6"));
    await guard.restartsCollector();
    await host.delivers(2_000);
  });

  async function awaitsSecondRestart(test: TestContext) {
    const { host, first, resume } = await skipLines(test, "app.log");
    await host.refuses();
    resume();
    await first.findsSkip();
    // A report waits for the whole check, which lists the files.
    test.expect(await first.reportsSkipped()).toBe(false);
    await host.is("pinned");
    return { host, first };
  }

  it("is repaired if its file is rotated before the second restart", async (test) => {
    const { host, first } = await awaitsSecondRestart(test);
    renameSync(join(host.folder, "app.log"), join(host.folder, "app.log.1"));
    host.backend.isUp = true;
    await first.restartsCollector();
    await host.delivers(2_000);
    test.expect(await first.reportsSkipped()).toBe(false);
  });

  it("is repaired without a report if its file is compressed before the second restart", async (test) => {
    const { host, first } = await awaitsSecondRestart(test);
    host.compress("app.log.1.gz", lines(0, 2_000), "app.log");
    first.faults.aheadMs += 30_000;
    await first.check();
    test.expect(await first.reportsSkipped()).toBe(false);
    host.backend.isUp = true;
    await host.delivers(2_000);
    test.expect(await first.reportsSkipped()).toBe(false);
  });

  it("is repaired if its file is copied and truncated before the second restart", async (test) => {
    const { host, first, resume } = await skipLines(test, "app.log");
    await host.refuses();
    host.compress("app.log.1.gz", lines(0, 2_000));
    writeFileSync(join(host.folder, "app.log"), lines(2_000, 2_001));
    resume();
    await first.findsSkip();
    host.backend.isUp = true;
    await first.restartsCollector();
    await host.delivers(2_001);
  });

  it("is reported if its file is deleted while no updater runs", async (test) => {
    const { host, first } = await skipLines(test, "app.log");
    await first.end();
    await host.refuses();
    const path = join(host.folder, "app.log");
    rmSync(path);
    host.backend.isUp = true;
    await host.drains();
    await host.runsAlone();
    const next = host.startGuard();
    await next.findsSkip();
    next.faults.aheadMs += 30_000;
    await test.expect.poll(next.reportsSkipped, PATIENT).toBe(true);
    test.expect(next.warnings).toContainEqual({ receiver: RECEIVER, files: [path] });
  });

  it.for(["kept running", "returns with the collector"])(
    "is reported if its file is deleted during that restart, and the updater %s",
    async (how, test) => {
      const host = await startHost(test);
      host.write(0, 100);
      await host.delivers(100);
      const first = host.startGuard();
      await first.seesSafeSave();
      const resume = await first.suspend();
      if (how !== "kept running") await first.end();
      host.backend.isUp = false;
      host.write(100, 2_000);
      await host.refuses();
      await host.stop("SIGINT");
      const path = join(host.folder, "app.log");
      rmSync(path);
      writeFileSync(`${path}.1`, lines(2_000, 3_000));
      const guard = how === "kept running" ? first : host.startGuard();
      const resumeNext = await guard.suspend();
      await host.start();
      await host.refuses();
      for (const end of [resume, resumeNext]) end();
      await guard.findsSkip();
      guard.faults.aheadMs += 30_000;
      await test.expect.poll(guard.reportsSkipped, PATIENT).toBe(true);
      test.expect(guard.warnings).toContainEqual({ receiver: RECEIVER, files: [path] });
    },
  );

  it("is reported with its own time if its file is deleted after the second restart", async (test) => {
    const { host, first } = await awaitsSecondRestart(test);
    const betweenMs = Date.now();
    await host.runsAlone();
    await host.restart();
    await host.refuses();
    await first.check();
    rmSync(join(host.folder, "app.log"));
    host.backend.isUp = true;
    await host.is("plain");
    const starts = await eventually("a report", async () => {
      const found = await first.reportedStarts();
      return found.length > 0 && found;
    });
    test.expect(starts).toHaveLength(1);
    test.expect(starts[0]).toBeLessThan(betweenMs + 1_000);
  });

  it("lets the collector finish a file that the next one would not find", async (test) => {
    const { host, first } = await awaitsSecondRestart(test);
    host.write(2_000, 9_000);
    renameSync(join(host.folder, "app.log"), join(host.folder, "app.log.old"));
    first.faults.aheadMs += 30_000;
    await test.expect.poll(first.reportsSkipped, PATIENT).toBe(true);
    host.backend.isUp = true;
    await test.expect.poll(first.restarts, PATIENT).toBe(1);
    const later = () => new Set(host.backend.lines.filter((it) => Number(it.slice(1, -1)) >= 2_000)).size;
    await test.expect.poll(later, PATIENT).toBe(7_000);
  });

  it.for([
    ["the collector holds data in memory", { holdsData: true }],
    ["the supervisor is never restarted", { refusal: "the collector rejects its configuration" }],
  ] as const)("is reported if %s", async ([, faults], test) => {
    const { first, resume } = await skipLines(test, "app.log.1.gz", faults);
    resume();
    await first.findsSkip();
    first.faults.aheadMs += 300_000;
    await test.expect.poll(first.reportsSkipped, PATIENT).toBe(true);
    test.expect(first.restarts()).toBe(0);
  });

  async function awaitsReload(test: TestContext) {
    const { host, first, resume } = await skipLines(test, "app.log.1.gz", { refusal: "a variable was edited" });
    host.backend.isUp = true;
    resume();
    await first.findsSkip();
    first.faults.aheadMs += 300_000;
    await test.expect.poll(first.reportsSkipped, PATIENT).toBe(true);
    await host.drains();
    await first.check();
    await host.is("pinned");
    test.expect(await first.reportsRepeated()).toBe(false);
    return { host, first };
  }

  it.for(["the same", "a new"])(
    "is still repaired after its report, which %s updater withdraws",
    async (which, test) => {
      const { host, first } = await awaitsReload(test);
      first.faults.aheadMs = 0;
      if (which === "a new") await first.end();
      const guard = which === "a new" ? host.startGuard({ refusal: "a variable was edited" }) : first;
      await guard.findsSkip();
      await host.restart();
      await host.delivers(2_000);
      await host.is("plain");
      await test.expect.poll(() => guard.seesSafeSave().then(guard.reportsRepeated), PATIENT).toBe(true);
    },
  );

  it("stays reported if its file is deleted before that restart", async (test) => {
    const { host, first } = await awaitsReload(test);
    const path = join(host.folder, "app.log.1.gz");
    rmSync(path);
    await host.restart();
    const gone = { receiver: RECEIVER, files: test.expect.arrayContaining([path]) };
    await test.expect.poll(() => first.seesSafeSave().then(() => first.warnings), PATIENT).toContainEqual(gone);
    test.expect(await first.reportsRepeated()).toBe(false);
  });

  it("is repaired by a returning updater although the queue has drained without a refusal", async (test) => {
    const host = await startHost(test);
    const first = host.startGuard();
    host.write(0, 100);
    await host.delivers(100);
    await first.seesSafeSave();
    await first.end();
    host.backend.isUp = false;
    host.write(100, 2_000);
    await host.refuses();
    await host.stop("SIGINT");
    // The next collector finds no line to read, and so meets no refusal.
    host.backend.isUp = true;
    renameSync(join(host.folder, "app.log"), join(host.folder, "hidden"));
    await host.start();
    await eventually("the backlog arrives", () => host.backend.lines.length > 100);
    await host.drains();
    await host.runsAlone();
    const next = host.startGuard();
    await next.findsSkip();
    await host.is("pinned");
    renameSync(join(host.folder, "hidden"), join(host.folder, "app.log"));
    await next.restartsCollector();
    await host.delivers(2_000);
  });

  it("is repaired by a returning updater if an earlier restart has used up the pin", async (test) => {
    const host = await startHost(test);
    const first = host.startGuard();
    host.write(0, 100);
    await host.delivers(100);
    await first.seesSafeSave();
    host.backend.isUp = false;
    host.write(100, 9_000);
    await host.refuses();
    await host.is("pinned");
    await first.end();
    await host.restart();
    await host.refuses();
    await host.runsAlone();
    await host.restart();
    await host.runsAlone();
    const next = host.startGuard();
    await next.restartsCollector();
    host.backend.isUp = true;
    await host.delivers(9_000);
  });

  it("is repaired by a frozen updater although a harmless restart has followed", async (test) => {
    const host = await startHost(test);
    const guard = host.startGuard();
    host.write(0, 100);
    await host.delivers(100);
    await guard.seesSafeSave();
    const thaw = await guard.freeze();
    host.backend.isUp = false;
    host.write(100, 2_000);
    await host.refuses();
    await host.restart();
    host.backend.isUp = true;
    await test.expect.poll(() => host.backend.lines, PATIENT).toContain("<1999>");
    await host.drains();
    await host.runsAlone();
    await host.restart();
    thaw();
    await guard.restartsCollector();
    await host.delivers(2_000);
  });

  it("is not assumed if a pinned collector and its updater return together", async (test) => {
    const host = await startHost(test);
    const first = host.startGuard();
    host.write(0, 100);
    await host.delivers(100);
    await first.seesSafeSave();
    host.backend.isUp = false;
    host.write(100, 2_000);
    await host.refuses();
    await host.is("pinned");
    await first.end();
    await host.stop("SIGINT");
    const dueMs = Date.now() + GAP_MS + 1_000;
    await eventually("more time than a restart takes", () => Date.now() > dueMs);
    const next = host.startGuard();
    await host.start();
    await host.is("pinned");
    test.expect([await next.reportsSkipped(), next.warnings]).toEqual([false, []]);
  });

  it("is reported by an updater that returns after an hour", async (test) => {
    const { host, first } = await skipLines(test, "app.log.1.gz");
    await first.end();
    host.backend.isUp = true;
    await host.drains();
    const path = join(host.folder, "positions.json");
    const left = JSON.parse(readFileSync(path, "utf8"));
    writeFileSync(path, JSON.stringify({ ...left, readMs: left.readMs - 3_600_000 }));
    const next = host.startGuard();
    await test.expect.poll(next.reportsSkipped, PATIENT).toBe(true);
    test.expect(next.restarts()).toBe(0);
  });

  it("is reported by an updater that knows no earlier positions", async (test) => {
    const { host, first } = await skipLines(test, "app.log");
    await first.end();
    rmSync(join(host.folder, "positions.json"));
    const next = host.startGuard();
    await test.expect.poll(next.reportsSkipped, PATIENT).toBe(true);
    test.expect(next.warnings).toContainEqual({ receiver: RECEIVER });
  });

  it("is harmless if a file is rotated after the stop", async (test) => {
    const host = await startHost(test);
    const guard = host.startGuard();
    host.write(0, 100);
    await host.delivers(100);
    await guard.seesSafeSave();
    await host.stop("SIGINT");
    guard.noteConfig();
    await eventually("a later file time", () => Date.now() > host.savedMs() + 50);
    host.compress("app.log.1.gz", lines(0, 200), "app.log");
    await host.start();
    await host.delivers(200);
    test.expect([await guard.reportsSkipped(), guard.warnings]).toEqual([false, []]);
    test.expect(host.backend.lines).toHaveLength(200);
  });

  it("is harmless beside an archive that was read to its end", async (test) => {
    const host = await startHost(test);
    host.compress("app.log.1.gz", lines(0, 100));
    await host.delivers(100);
    await host.polls(2);
    const guard = host.startGuard();
    await guard.seesSafeSave();
    await guard.seesSafeSave();
    const resume = await guard.suspend();
    await host.restart();
    await host.polls(2);
    resume();
    test.expect([await guard.reportsSkipped(), guard.warnings]).toEqual([false, []]);
    test.expect(host.backend.lines).toHaveLength(100);
  });
});
