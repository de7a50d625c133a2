/**
 * Fetches the trusted root from a TUF repository on loopback, with faults in the repository, the cache and the clock.
 */
import { spawnSync } from "node:child_process";
import { chmodSync, chownSync, mkdtempSync, readdirSync, readFileSync, rmSync, statSync, writeFileSync } from "node:fs";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { afterAll, afterEach, beforeAll, beforeEach, describe, expect, it } from "vitest";
import { serveTufRepository, type TufRepository } from "../../test/support/fakes/tuf-repository.ts";
import { openSigningAuthority } from "../demo/signing/authority.ts";
import { oldRootWarning } from "./root-age.ts";
import { createRootKeeper, fetchTrustedRoot, type TufSource } from "./tuf-root.ts";

let authorityFolder: string;
let trustedRoot: string;
let folder: string;
let repository: TufRepository;
let source: TufSource;

beforeAll(async () => {
  authorityFolder = mkdtempSync(join(tmpdir(), "verify-tuf-authority-"));
  trustedRoot = (await openSigningAuthority(authorityFolder)).trustedRoot();
});
afterAll(() => rmSync(authorityFolder, { recursive: true }));

beforeEach(async () => {
  folder = mkdtempSync(join(tmpdir(), "verify-tuf-"));
  await publish();
});
afterEach(async () => {
  await repository.close();
  rmSync(folder, { recursive: true, force: true });
});

async function publish(expiresInDays?: number): Promise<void> {
  await repository?.close();
  repository = await serveTufRepository(trustedRoot, expiresInDays);
  const rootFile = join(folder, "first-root.json");
  writeFileSync(rootFile, repository.root);
  source = { mirrorUrl: repository.url, rootFile, cacheFolder: join(folder, "state", "tuf") };
}
/** The path of a cached file. The library creates one subfolder per repository. */
const cached = (name: string): string => join(source.cacheFolder, readdirSync(source.cacheFolder)[0] ?? "", name);
const refusal = (text: RegExp) =>
  expect.objectContaining({ code: "trusted_root_unreadable", message: expect.stringMatching(text) as string }) as Error;

describe("a repository that can be reached", () => {
  it("gives its root, and is not asked again before its metadata expires [U100]", async () => {
    const { certificateAuthorities, tlogs, ctlogs } = await fetchTrustedRoot(source);
    expect([certificateAuthorities.length, tlogs.length > 0, ctlogs.length > 0]).toEqual([1, true, true]);
    const asked = repository.requests.length;
    expect(asked).toBeGreaterThan(0);
    await fetchTrustedRoot(source);
    expect(repository.requests).toHaveLength(asked);
  });

  it("is cached in a folder with mode 700, even if the folder was readable before", async () => {
    await fetchTrustedRoot(source);
    expect(statSync(source.cacheFolder).mode & 0o777).toBe(0o700);
    chmodSync(source.cacheFolder, 0o755);
    await fetchTrustedRoot(source);
    expect(statSync(source.cacheFolder).mode & 0o777).toBe(0o700);
  });

  it("that does not match the initial root is refused", async () => {
    const other = await serveTufRepository(trustedRoot);
    try {
      await expect(fetchTrustedRoot({ ...source, mirrorUrl: other.url })).rejects.toThrow(
        refusal(new RegExp(`${other.url}.*\\brepository\\b`)),
      );
    } finally {
      await other.close();
    }
  });

  it("needs an initial root unless it is the public one", async () => {
    await expect(fetchTrustedRoot({ ...source, rootFile: undefined })).rejects.toThrow(refusal(/tufRootFile/));
    const absent = join(folder, "absent.json");
    await expect(fetchTrustedRoot({ ...source, rootFile: absent })).rejects.toThrow(refusal(/absent\.json.*ENOENT/));
    const broken = join(folder, "broken.json");
    writeFileSync(broken, "{");
    await expect(fetchTrustedRoot({ ...source, rootFile: broken })).rejects.toThrow(
      refusal(/initial TUF root .* root\.json/),
    );
  });
});

describe.each(["fails", "hangs", "is gone"] as const)("a repository that %s", (mood) => {
  const breakIt = async () => {
    if (mood === "is gone") await repository.close();
    else repository.mood = mood;
  };

  it("causes no error while the cache is valid", async () => {
    await fetchTrustedRoot(source);
    await breakIt();
    await fetchTrustedRoot(source);
  });

  it("causes an error with advice if there is no cache", async () => {
    await breakIt();
    const timeoutMs = mood === "hangs" ? 300 : 10_000;
    await expect(fetchTrustedRoot({ ...source, timeoutMs })).rejects.toThrow(refusal(/trustedRootFile/));
  });
});

const DAMAGE: [string, (bytes: Buffer) => Buffer][] = [
  ["truncated", (bytes) => bytes.subarray(0, bytes.length / 2)],
  ["emptied", () => Buffer.alloc(0)],
  ["overwritten", () => Buffer.from("garbage")],
  [
    "tampered with at the same length",
    (bytes) => Buffer.from(bytes.toString("latin1").replace(/[1-9]/, "0"), "latin1"),
  ],
];

describe.each(["root.json", "timestamp.json", "snapshot.json", "targets.json", "targets/trusted_root.json"])(
  "a cached %s",
  (name) => {
    it.each(DAMAGE)("that was %s is restored", async (_, damage) => {
      await fetchTrustedRoot(source);
      const whole = readFileSync(cached(name));
      writeFileSync(cached(name), damage(whole));
      await fetchTrustedRoot(source);
      expect(readFileSync(cached(name))).toEqual(whole);
    });
  },
);

describe("a cache folder that cannot be used", () => {
  it("because a file is in its place is a clear error", async () => {
    const inTheWay = join(folder, "file");
    writeFileSync(inTheWay, "");
    for (const cacheFolder of [inTheWay, join(inTheWay, "tuf")])
      await expect(fetchTrustedRoot({ ...source, cacheFolder })).rejects.toThrow(refusal(/file.*(ENOTDIR|EEXIST)/));
  });

  it("because another account may write into it is refused: its root.json would be trusted", async () => {
    await fetchTrustedRoot(source);
    chmodSync(source.cacheFolder, 0o770);
    await expect(fetchTrustedRoot(source)).rejects.toThrow(
      refusal(new RegExp(`${source.cacheFolder}[^(]*\\baccount\\b`)),
    );
  });

  it("because this account may not write there is a clear error", () => {
    const closed = mkdtempSync(join(folder, "closed-"));
    chmodSync(closed, 0o555);
    chmodSync(folder, 0o755);
    const module = new URL("./tuf-root.ts", import.meta.url).href;
    // Root may write everywhere. It changes user after the import, because others may be unable to read the sources.
    const program = `import { fetchTrustedRoot } from ${JSON.stringify(module)};
      if (process.getuid() === 0) process.setuid(65534);
      await fetchTrustedRoot(${JSON.stringify({ ...source, cacheFolder: join(closed, "tuf") })}).catch((e) => console.log(e.code, e.message));`;
    const child = spawnSync(process.execPath, ["--input-type=module", "-e", program], { encoding: "utf8" });
    expect(child.stdout, child.stderr).toMatch(/^trusted_root_unreadable .*EACCES/);
  });

  it("because it belongs to another account is refused", async (test) => {
    if (process.getuid?.() !== 0) test.skip("only the superuser can give a folder away");
    await fetchTrustedRoot(source);
    chownSync(source.cacheFolder, 65_534, 65_534);
    await expect(fetchTrustedRoot(source)).rejects.toThrow(
      refusal(new RegExp(`${source.cacheFolder}[^(]*\\baccount\\b`)),
    );
  });
});

it("metadata that has expired is refused, from the repository and from the cache", async () => {
  await publish(-1);
  await expect(fetchTrustedRoot(source)).rejects.toThrow(refusal(/expired.*clock/));
  await expect(fetchTrustedRoot(source)).rejects.toThrow(refusal(/expired/));
});

describe("the background refresh", () => {
  const DAY_MS = 24 * 3_600_000;
  /** A clock whose sleeps the test ends manually. */
  function handClock() {
    const sleeps: { ms: number; end: () => void }[] = [];
    const begun: (() => void)[] = [];
    return {
      sleeps,
      /** Resolves when the next sleep begins. */
      sleeping: () => new Promise<void>((resolve) => void begun.push(resolve)),
      sleep: (ms: number, signal?: AbortSignal) =>
        new Promise<void>((end, reject) => {
          sleeps.push({ ms, end });
          signal?.addEventListener("abort", () => reject(signal.reason as Error), { once: true });
          begun.splice(0).forEach((resolve) => resolve());
        }),
    };
  }

  it("runs at once and every 24 hours; a failure is reported and keeps the current root", async () => {
    const clock = handClock();
    const warnings: string[] = [];
    const log = { warn: (fields: object, text: string) => void warnings.push(`${text} ${JSON.stringify(fields)}`) };
    const keeper = createRootKeeper(source, { clock, log });
    const ending = new AbortController();
    const first = clock.sleeping();
    const running = keeper.keepFresh(ending.signal);
    await first;
    expect([repository.requests.length > 0, clock.sleeps.map(({ ms }) => ms), warnings]).toEqual([true, [DAY_MS], []]);
    const kept = await keeper.trust();
    rmSync(source.cacheFolder, { recursive: true });
    await repository.close();
    const second = clock.sleeping();
    clock.sleeps[0]?.end();
    await second;
    expect(warnings).toEqual([expect.stringMatching(/^(?!.*refused).*trustedRootFile/)]);
    expect(await keeper.trust()).toBe(kept);
    ending.abort(new Error("over"));
    await running;
  });

  it("warns if the first fetch fails, and fetches the root again when it is needed", async () => {
    const clock = handClock();
    const warnings: string[] = [];
    const keeper = createRootKeeper(source, { clock, log: { warn: (_, text) => void warnings.push(text) } });
    repository.mood = "fails";
    const asleep = clock.sleeping();
    const ending = new AbortController();
    const running = keeper.keepFresh(ending.signal);
    await asleep;
    expect(warnings).toMatchInlineSnapshot(`
      [
        "cannot refresh the trusted root; signed archives are rejected until a refresh succeeds",
      ]
    `);
    await expect(keeper.trust()).rejects.toThrow(refusal(/trustedRootFile/));
    repository.mood = "serves";
    expect((await keeper.trust()).tlogs.length).toBeGreaterThan(0);
    ending.abort(new Error("over"));
    await running;
  });

  it("runs once for twenty concurrent requests", async () => {
    const keeper = createRootKeeper(source, { clock: handClock(), log: { warn: () => undefined } });
    const roots = await Promise.all(Array.from({ length: 20 }, async () => await keeper.trust()));
    expect(new Set(roots).size).toBe(1);
    expect(repository.requests.filter((path) => path === "/timestamp.json")).toHaveLength(1);
  });
});

describe("a root file", () => {
  const DAY_MS = 86_400_000;
  it.each([
    [0, undefined],
    [90, undefined],
    [91, /first-root\.json is 91 days old; .*replace it/],
  ])("that is %i days old causes a warning only if older than 90 days", async (days, text) => {
    const file = join(folder, "first-root.json");
    const warning = await oldRootWarning(file, statSync(file).mtimeMs + days * DAY_MS);
    if (text === undefined) expect(warning).toBeUndefined();
    else expect(warning).toMatch(text);
  });

  it("that is missing causes a warning with ENOENT", async () => {
    expect(await oldRootWarning(join(folder, "absent"), 0)).toMatch(/absent.*ENOENT/);
  });
});
