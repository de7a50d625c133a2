import { mkdtemp, rm, writeFile } from "node:fs/promises";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { pino } from "pino";
import { expect, it, onTestFinished } from "vitest";
import { currentOf } from "../domain/config/rotation.ts";
import { followDepotTokens, followKeys } from "./secrets.ts";

it("decodes a UTF-16 token file, but reads a UTF-16 key file as UTF-8, as 0.1.0 did", async () => {
  const folder = await mkdtemp(join(tmpdir(), "secrets-"));
  onTestFinished(() => rm(folder, { recursive: true }));
  const [file, log] = [{ kind: "file", path: join(folder, "secret") } as const, pino({ level: "silent" })];
  const bytes = Buffer.from("\uFEFFmade-up-0123456789\r\n", "utf16le");
  await writeFile(file.path, bytes);
  const tokens = await followDepotTokens({ controlToken: file, readToken: file, nodes: [] }, log);
  expect(currentOf(tokens.control)).toBe("made-up-0123456789");
  const key = Buffer.from(bytes.toString("utf8").trim());
  expect(currentOf(await followKeys({ key: file, previousKey: file }, log))).toEqual([key, key]);
});
