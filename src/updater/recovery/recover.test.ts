import { execFileSync } from "node:child_process";
import { existsSync, readFileSync, writeFileSync } from "node:fs";
import { join } from "node:path";
import { afterAll, beforeAll, describe, expect, it } from "vitest";
import { beginReport, isOutcome, reportTransition, type UpdateAttempt } from "../../domain/updater/health-report.ts";
import type { SigningAuthority } from "../../demo/signing/authority.ts";
import {
  makeArchive,
  offerOf,
  openTestAuthority,
  removeAuthority,
  serveArchives,
  sha256,
  TestHost,
  type Archive,
  type ArchiveServer,
} from "../../../test/support/worlds/updater-host.ts";
import { Mortal } from "../../../test/support/fakes/mortal-ports.ts";
import { systemFiles, type Files } from "../disk/files.ts";
import { closeStale } from "../opamp/offered-set.ts";
import { closeIfRepaired, recover, REPAIR, type Recovered } from "./recover.ts";
import { beginTracking, runAttempt } from "../install/run-attempt.ts";
import { sweepState } from "../disk/state-file.ts";

let authority: SigningAuthority;
let archive: Archive;
let server: ArchiveServer;
beforeAll(async () => {
  authority = await openTestAuthority();
  archive = await makeArchive(authority, "0.161.0");
  server = await serveArchives([archive]);
});
afterAll(async () => {
  removeAuthority(authority);
  await server.close();
});

async function runMortal(host: TestHost, at: number): Promise<Mortal> {
  const mortal = new Mortal(at);
  const files = mortal.files();
  const deps = host.deps(server, authority, { files, service: mortal.service(host.service()) });
  const state = host.state(files);
  const offer = offerOf(archive, server);
  const tracker = await beginTracking(offer, deps, {
    clock: deps.clock,
    log: deps.log,
    store: async (it) => await state.storeAttempt(it),
    changed: () => undefined,
  });
  await runAttempt(offer, tracker, deps).catch((error: unknown) => {
    if (!mortal.dead) throw error;
  });
  return mortal;
}

/** A fresh process on the same host. */
async function restart(
  host: TestHost,
  signal?: AbortSignal,
): Promise<{ recovered: Recovered; report: UpdateAttempt | undefined }> {
  const deps = host.deps(server, authority);
  await sweepState(host.stateFolder());
  const recovered = await recover({
    host: deps,
    state: host.state(),
    backoff: await host.backoff(),
    ...(signal && { signal }),
  });
  const stored = await host.state().attempt();
  return { recovered, report: stored.state === "ok" ? stored.value : undefined };
}

/** Expects the old or the new version to run, no leftover files, and a closed attempt report. */
async function expectConsistent(host: TestHost, report: UpdateAttempt | undefined, where: string): Promise<void> {
  expect(["0.160.0", "0.161.0"], where).toContain(host.active);
  expect(host.runs, where).toBe(host.active);
  expect(existsSync(join(host.installDir, "current/otelcol-contrib")), where).toBe(true);
  expect([host.journalExists, host.leftovers], where).toEqual([false, []]);
  if (report !== undefined) expect(isOutcome(report.status), `${where}: ${report.status}`).toBe(true);
  if (report?.status === "rolled_back") expect(host.active, where).toBe("0.160.0");
  if (report?.status === "failed")
    expect([report.healthy, report.error], where).toEqual([true, expect.stringContaining("interrupted")]);
}

describe("a crash before any one side effect [U76][U86][H1]", () => {
  it.each<[string, (host: TestHost) => void, string]>([
    ["of an update that succeeds", () => undefined, "0.161.0"],
    [
      "of an update that is rolled back",
      (host) => void (host.healthOf = (version) => (version === "0.161.0" ? 503 : 200)),
      "0.160.0",
    ],
  ])("%s leaves a host that the next start makes consistent", { timeout: 180_000 }, async (_, arrange, end) => {
    const whole = new TestHost();
    arrange(whole);
    const { names } = await runMortal(whole, Number.POSITIVE_INFINITY);
    expect(whole.active).toBe(end);
    whole.remove();
    expect(names.length).toBeGreaterThan(20);
    for (let at = 1; at <= names.length; at++) {
      const host = new TestHost();
      arrange(host);
      await runMortal(host, at);
      const { report } = await restart(host);
      await expectConsistent(host, report, `died before effect ${at}: ${names[at - 1]}`);
      const again = await restart(host);
      expect(again.recovered).toEqual({ repair: "none" });
      expect(again.report).toEqual(report);
      host.remove();
    }
  });

  it("of the recovery itself leaves a host that the next start rolls back [H1]", { timeout: 180_000 }, async () => {
    const dieAt = async (effect: number): Promise<{ host: TestHost; mortal: Mortal }> => {
      const host = new TestHost();
      const points = await runMortal(host, Number.POSITIVE_INFINITY);
      host.remove();
      const again = new TestHost();
      await runMortal(again, points.names.findIndex((name) => name.startsWith("symlink")) + 2); // activated, not started
      again.healthOf = (version) => (version === "0.161.0" ? 503 : 200); // so that the repair must roll back
      const mortal = new Mortal(effect);
      const deps = again.deps(server, authority, { files: mortal.files(), service: mortal.service(again.service()) });
      await recover({
        host: deps,
        state: again.state(mortal.files()),
        backoff: await again.backoff(mortal.files()),
      }).catch((error: unknown) => {
        if (!mortal.dead) throw error;
      });
      return { host: again, mortal };
    };
    const whole = await dieAt(Number.POSITIVE_INFINITY);
    expect(whole.host.active).toBe("0.160.0");
    whole.host.remove();
    for (let at = 1; at <= whole.mortal.names.length; at++) {
      const { host } = await dieAt(at);
      await restart(host);
      expect([host.active, host.runs, host.journalExists], `died before ${whole.mortal.names[at - 1]}`).toEqual([
        "0.160.0",
        "0.160.0",
        false,
      ]);
      host.remove();
    }
  });
});

describe("repair at start", () => {
  const entry = (over: object = {}) => ({
    phase: "swapping",
    version: "0.161.0",
    archiveSha256: "a".repeat(64),
    binarySha256: "",
    previous: { version: "0.160.0", binarySha256: "" },
    cause: "",
    ...over,
  });

  it("has a repair for every combination of journal phase and version on disk", () => {
    expect(REPAIR).toEqual({
      swapping: { new: "finish", new_damaged: "roll_back", previous: "keep_previous", other: "roll_back" },
      rolling_back: { new: "roll_back", new_damaged: "roll_back", previous: "roll_back", other: "roll_back" },
    });
  });

  it("checks content, not names: a damaged new version is rolled back [U86]", async () => {
    const host = new TestHost();
    await runMortal(host, Number.POSITIVE_INFINITY);
    writeFileSync(join(host.stateDir, "journal.json"), JSON.stringify(entry({ binarySha256: sha256("other bytes") })));
    const { recovered } = await restart(host);
    expect(recovered).toMatchObject({ repair: "roll_back", ok: true });
    expect([host.active, host.runs]).toEqual(["0.160.0", "0.160.0"]);
    host.remove();
  });

  it.each([
    ["empty", ""],
    ["truncated", '{"phase":"swap'],
    ["full of zero bytes", "\0".repeat(200)],
  ])("a journal that is %s is quarantined, and recovery uses the marker and the binary [H17]", async (_, content) => {
    const host = new TestHost();
    await runMortal(host, Number.POSITIVE_INFINITY);
    host.runs = undefined;
    writeFileSync(join(host.stateDir, "journal.json"), content);
    await restart(host);
    expect([host.active, host.runs, host.journalExists]).toEqual(["0.161.0", "0.161.0", false]);
    expect(existsSync(join(host.stateDir, "journal.json.broken"))).toBe(true);
    host.remove();
  });

  it.each([
    ["empty", ""],
    ["truncated", '{"version":"0.1'],
    ["full of zero bytes", "\0".repeat(200)],
    ["of another shape", "[]"],
  ])(
    "an attempt file that is %s does not prevent startup, and the attempt is reported as interrupted [H17]",
    async (_, content) => {
      const host = new TestHost();
      await host.state().storePackages({
        installed: null,
        lastFailure: "",
        answer: {
          allPackagesHash: "",
          packages: [{ name: "", offeredVersion: "v0.161.0", offeredHash: "", status: "installing", error: "" }],
        },
      });
      writeFileSync(join(host.stateDir, "attempt.json"), content);
      const { report } = await restart(host);
      expect(report).toMatchObject({
        version: "0.161.0",
        from: "0.160.0",
        status: "failed",
        healthy: true,
        error: expect.stringContaining("interrupted") as string,
      });
      host.remove();
    },
  );

  const answering = (status: "installing" | "installed" | "installFailed", error = "") => ({
    installed: null,
    lastFailure: error,
    answer: {
      allPackagesHash: "",
      packages: [{ name: "", offeredVersion: "v0.161.0", offeredHash: "", status, error }],
    },
  });

  it.each([
    ["the journal", { journal: true, packages: false }],
    ["the journal, even if a package status exists", { journal: true, packages: true }],
    ["the marker", { journal: false, packages: true }],
  ])("a lost report of an activated version is rebuilt from %s", async (_, { journal, packages }) => {
    const host = new TestHost();
    await runMortal(host, Number.POSITIVE_INFINITY);
    const binarySha256 = host.marker("0.161.0")["binarySha256"];
    if (journal) writeFileSync(join(host.stateDir, "journal.json"), JSON.stringify(entry({ binarySha256 })));
    if (packages) await host.state().storePackages(answering("installing"));
    writeFileSync(join(host.stateDir, "attempt.json"), "{");
    expect((await restart(host)).report).toMatchObject({ version: "0.161.0", from: "0.160.0", healthy: true });
    host.remove();
  });

  it.each([answering("installed"), { installed: null, lastFailure: "", answer: null }])(
    "a report lost after a clean stop does not become a failure",
    async (packages) => {
      const host = new TestHost();
      await runMortal(host, Number.POSITIVE_INFINITY);
      await host.state().storePackages(packages);
      writeFileSync(join(host.stateDir, "attempt.json"), "{");
      expect((await restart(host)).report).toBeUndefined();
      host.remove();
    },
  );

  it("a failed rollback is closed without a restart once the host is healthy, in the package status too", async () => {
    const host = new TestHost();
    host.healthOf = () => 503;
    await runMortal(host, Number.POSITIVE_INFINITY);
    const deps = { host: host.deps(server, authority), state: host.state(), backoff: await host.backoff() };
    const report = async () => ((await deps.state.attempt()) as { value: UpdateAttempt }).value;
    const failed = answering("installFailed", (await report()).error);
    expect([await closeIfRepaired(deps), closeStale(failed, await report())]).toEqual([false, failed]);
    host.healthOf = () => 200;
    const calls = host.calls.length;
    expect([await closeIfRepaired(deps), host.journalExists, host.calls.length]).toEqual([true, false, calls]);
    expect(await report()).toMatchObject({ status: "rolled_back", healthy: true });
    expect(JSON.stringify(closeStale(failed, await report()))).not.toContain("rollback_failed");
    host.remove();
  });

  it("a first install that fails leaves no version active, wherever it is killed", { timeout: 180_000 }, async () => {
    for (let at = 1, died = true; died; at++) {
      const host = new TestHost();
      host.empty();
      host.healthOf = () => 503;
      died = (await runMortal(host, at)).dead;
      await restart(host);
      expect([host.active, host.runs, host.journalExists], `effect ${at}`).toEqual(["", undefined, false]);
      host.remove();
    }
  });

  it("when both versions fail, the journal stays, the report says so, and a later start repairs the host [U84]", async () => {
    const host = new TestHost();
    await runMortal(host, Number.POSITIVE_INFINITY);
    host.healthOf = () => 503;
    const bytes = readFileSync(join(host.installDir, "versions/0.161.0/otelcol-contrib"));
    writeFileSync(join(host.stateDir, "journal.json"), JSON.stringify(entry({ binarySha256: sha256(bytes) })));
    const first = await restart(host);
    expect(first.recovered).toMatchObject({ ok: false });
    expect(host.journalExists).toBe(true);
    expect(first.report).toMatchObject({ status: "failed", healthy: false });
    host.healthOf = () => 200;
    const second = await restart(host);
    expect(second.report).toMatchObject({ status: "rolled_back", healthy: true });
    expect([host.active, host.journalExists]).toEqual(["0.160.0", false]);
    host.remove();
  });

  it("an attempt that a full disk kept from being saved is reported from the journal, not from the previous report", async () => {
    const host = new TestHost();
    const ended = { kind: "ended", outcome: "succeeded", healthy: true } as const;
    const before = beginReport({ version: "0.160.0", from: "0.159.0" }, 1n);
    await host.state().storeAttempt(reportTransition(before, ended, 2n));
    writeFileSync(join(host.stateDir, "journal.json"), JSON.stringify(entry()));
    const { report } = await restart(host);
    expect(report).toMatchObject({ version: "0.161.0", from: "0.160.0", status: "failed", healthy: true });
    host.remove();
  });

  it("on a full disk, startup repairs the host and keeps unsaved state in memory", async () => {
    const host = new TestHost();
    await runMortal(host, Number.POSITIVE_INFINITY);
    const bytes = readFileSync(join(host.installDir, "versions/0.161.0/otelcol-contrib"));
    writeFileSync(join(host.stateDir, "journal.json"), JSON.stringify(entry({ binarySha256: sha256(bytes) })));
    host.runs = undefined;
    const writeDurably = async () => {
      throw Object.assign(new Error("no space"), { code: "ENOSPC", syscall: "write" });
    };
    const files: Files = { ...systemFiles, writeDurably };
    const state = host.state(files);
    const uid = await state.instanceUid();
    const deps = host.deps(server, authority, { files });
    const recovered = await recover({ host: deps, state, backoff: await host.backoff(files) });
    expect(recovered).toMatchObject({ ok: true, version: "0.161.0" });
    expect([host.runs, host.journalExists, await state.instanceUid()]).toEqual(["0.161.0", false, uid]);
    host.remove();
  });

  it("a recovery that is cancelled keeps the journal [U87]", async () => {
    const host = new TestHost();
    host.healthOf = () => 503;
    writeFileSync(join(host.stateDir, "journal.json"), JSON.stringify(entry()));
    await expect(restart(host, AbortSignal.abort(new Error("stop")))).rejects.toThrow("stop");
    expect(host.journalExists).toBe(true);
    host.remove();
  });

  it("the version that was rolled back to survives two starts, and is the next update's rollback target [H7]", async () => {
    const host = new TestHost();
    host.healthOf = (version) => (version === "0.161.0" ? 503 : 200);
    await runMortal(host, Number.POSITIVE_INFINITY);
    for (let start = 0; start < 2; start++) {
      expect((await restart(host)).report).toMatchObject({ status: "rolled_back", healthy: true });
      expect([host.active, host.runs, host.versions]).toEqual(["0.160.0", "0.160.0", ["0.160.0", "0.161.0"]]);
    }
    host.healthOf = () => 200;
    await runMortal(host, Number.POSITIVE_INFINITY);
    const before = join(host.installDir, "versions/0.160.0/otelcol-contrib");
    expect([host.active, host.marker("0.161.0")["previousVersion"]]).toEqual(["0.161.0", "0.160.0"]);
    expect(execFileSync(before, ["--version"], { encoding: "utf8" })).toContain("0.160.0");
    host.remove();
  });

  it("a package that recovery rolled back is not retried at once", async () => {
    const host = new TestHost();
    host.healthOf = (version) => (version === "0.161.0" ? 503 : 200);
    writeFileSync(
      join(host.stateDir, "journal.json"),
      JSON.stringify(entry({ phase: "rolling_back", cause: "health: 503" })),
    );
    await restart(host);
    expect((await host.backoff()).of("a".repeat(64))).toMatchObject({ cause: "health: 503" });
    host.remove();
  });
});
