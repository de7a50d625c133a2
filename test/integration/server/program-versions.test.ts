import { execFile } from "node:child_process";
import { readdirSync } from "node:fs";
import { join } from "node:path";
import { promisify } from "node:util";
import { expect, test } from "vitest";
import { ownVersion } from "../../../src/cli/own-files.ts";

const BIN = join(import.meta.dirname, "../../../src/bin");

test.each(readdirSync(BIN).filter((file) => file !== "myriarch-updater.ts"))("%s prints its version", async (file) => {
  const { stdout } = await promisify(execFile)(process.execPath, [join(BIN, file), "--version"]);
  expect(stdout).toBe(`${ownVersion()}\n`);
});
