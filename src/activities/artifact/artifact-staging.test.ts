import { execFileSync, spawnSync } from "node:child_process";
import { createHash, randomBytes } from "node:crypto";
import { mkdtemp, readdir, readFile, rm, truncate, utimes, writeFile } from "node:fs/promises";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { Readable } from "node:stream";
import { afterEach, beforeEach, describe, expect, test } from "vitest";
import type { Pool } from "../../store/database.ts";
import type { ArtifactSource } from "./artifact-source.ts";
import { createStaging, type Staging } from "./artifact-staging.ts";
import { claimStagingId } from "./artifact-upload.ts";

const BYTES = randomBytes(100_000);
const SHA256 = createHash("sha256").update(BYTES).digest("hex");
let folder: string;
let staging: Staging;
let asked: ({ offset: number; validator: string } | undefined)[];
beforeEach(async () => {
  folder = await mkdtemp(join(tmpdir(), "myriarch-staging-"));
  asked = [];
  // Downloads need no database. `place` does, and the integration tests cover it.
  staging = createStaging({ folder, holder: "h", pool: undefined as unknown as Pool, maxBytes: 200_000 });
});
afterEach(() => rm(folder, { recursive: true }));

type Answer = { cutAfter?: number; validator?: string | undefined; resumes?: boolean; bytes?: Buffer; size?: number };
/** A fake source that uses the next of `answers` for each download. */
function source(...answers: Answer[]): ArtifactSource {
  return {
    readSmall: () => Promise.reject(new Error("not asked for")),
    close: async () => undefined,
    open: async (_, resume) => {
      asked.push(resume);
      const { cutAfter = Infinity, validator, resumes = true, bytes = BYTES, size } = answers.shift() ?? {};
      const offset = resumes && resume !== undefined && resume.validator === validator ? resume.offset : 0;
      const until = Math.min(bytes.length, cutAfter);
      const pieces = (function* () {
        for (let at = offset; at < until; at += 10_000) yield bytes.subarray(at, Math.min(until, at + 10_000));
        if (until < bytes.length) throw new Error("cut");
      })();
      return { offset, size: size ?? bytes.length, validator, body: Readable.from(pieces, { objectMode: false }) };
    },
  };
}
const download = (from: ArtifactSource) =>
  staging.download("id", "https://x/a", from, () => undefined, new AbortController().signal, SHA256);
const code = (work: Promise<unknown>): Promise<string> =>
  work.then(
    () => "none",
    (error: { code: string }) => error.code,
  );
const partials = async (): Promise<string[]> =>
  (await readdir(join(folder, "partial"))).filter((name) => !name.endsWith(".json"));

describe("a download to staging", () => {
  test("resumes after an interruption and produces the correct bytes", async () => {
    const from = source(
      { cutAfter: 40_000, validator: "v1" },
      { cutAfter: 70_000, validator: "v1" },
      { validator: "v1" },
    );
    expect([await code(download(from)), await code(download(from))]).toEqual([
      "artifact_unreachable",
      "artifact_unreachable",
    ]);
    expect(await download(from)).toMatchObject({ sha256: SHA256, sizeBytes: BYTES.length });
    expect(asked.map((resume) => resume?.offset)).toEqual([undefined, 40_000, 70_000]);
    expect(await partials()).toHaveLength(1);
  });
  test.each<[string, (path: string) => Promise<void>]>([
    ["an empty file", (path) => truncate(path)],
    ["a truncated file", (path) => truncate(path, 10)],
    ["a file of zeros", (path) => writeFile(path, Buffer.alloc(40_000))],
    ["empty metadata", (path) => truncate(`${path}.json`)],
    ["truncated metadata", (path) => truncate(`${path}.json`, 10)],
  ])("is correct after a power cut has left %s", async (_, damage) => {
    const from = source({ cutAfter: 40_000, validator: "v1" }, { validator: "v1" });
    await code(download(from));
    await damage(join(folder, "partial", ...(await partials())));
    expect(await download(from)).toMatchObject({ sha256: SHA256 });
    expect(await partials()).toHaveLength(1);
  });
  test("is deleted once it is abandoned", async () => {
    await code(download(source({ cutAfter: 40_000, validator: "v1" })));
    await staging.prepare();
    expect(await partials()).toHaveLength(1);
    await utimes(join(folder, "partial", ...(await partials())), 0, 0);
    await staging.prepare();
    expect(await partials()).toEqual([]);
  });
  test.each<[string, Answer]>([
    ["whose content changed meanwhile", { validator: "v2" }],
    ["whose source does not resume", { validator: "v1", resumes: false }],
    ["whose content became shorter", { validator: "v2", bytes: BYTES.subarray(0, 30_000) }],
  ])("%s restarts", async (_, second) => {
    const from = source({ cutAfter: 40_000, validator: "v1" }, second);
    await code(download(from));
    const bytes = second.bytes ?? BYTES;
    expect(await download(from)).toMatchObject({
      sha256: createHash("sha256").update(bytes).digest("hex"),
      sizeBytes: bytes.length,
    });
  });
  test("always restarts if the source gives no validator for the content", async () => {
    const from = source({ cutAfter: 40_000 }, {});
    await code(download(from));
    expect(await download(from)).toMatchObject({ sha256: SHA256 });
    expect(asked).toEqual([undefined, undefined]);
  });
  test.each<[string, Answer, string]>([
    ["whose declared size is too large", { size: 200_001 }, "artifact_too_large"],
    [
      "that is too large despite a small declared size",
      { bytes: Buffer.alloc(200_001), size: 1 },
      "artifact_too_large",
    ],
    ["that ends before its length", { size: 100_001 }, "artifact_unreachable"],
  ])("%s is refused", async (_, answer, expected) => {
    expect(await code(download(source(answer)))).toBe(expected);
    if (expected === "artifact_too_large") expect(await partials()).toEqual([]);
  });
  test("of a missing file leaves no partial file", async () => {
    const absent: ArtifactSource = { ...source(), open: async () => undefined };
    expect(await download(absent)).toBeUndefined();
    expect(await partials()).toEqual([]);
  });
  test("that is discarded leaves no files", async () => {
    const downloaded = await download(source({ validator: "v1" }));
    if (downloaded) await staging.discard(downloaded);
    expect(await readdir(join(folder, "partial"))).toEqual([]);
  });
});

describe("a real disk that rejects writes", () => {
  test.for([
    ["is full at once", "size=4k"],
    ["fills in the middle", "size=48k"],
    ["fills within the last piece", "size=96k"],
    ["is read-only", "ro"],
  ] as const)(
    "because it %s causes staging_unwritable, leaves no files, and allows a later retry",
    async ([, options], { skip }) => {
      const isMounted = spawnSync("mount", ["-t", "tmpfs", "-o", "size=1m", "tmpfs", folder]).status === 0;
      if (!isMounted) skip("this account may not mount a tmpfs");
      try {
        await staging.prepare();
        execFileSync("mount", ["-o", `remount,${options}`, folder]);
        expect(await code(download(source({ validator: "v" })))).toBe("staging_unwritable");
        expect((await readdir(folder, { recursive: true })).filter((name) => name !== "partial")).toEqual([]);
        execFileSync("mount", ["-o", "remount,rw,size=1m", folder]);
        const { path = "" } = (await download(source({ validator: "v" }))) ?? {};
        expect(BYTES.equals(await readFile(path))).toBe(true);
      } finally {
        execFileSync("umount", ["--lazy", folder]);
      }
    },
  );
});

test.each([0, 10])("a staging ID that is cut to %d bytes is replaced", async (bytes) => {
  await claimStagingId(folder);
  await truncate(join(folder, "staging-id"), bytes);
  expect(await claimStagingId(folder)).toHaveLength(36);
});
