/** The page's backup and restore commands, on plain files. test/e2e/standalone.test.ts runs them on an installation. */
import { execFileSync } from "node:child_process";
import { mkdtempSync, rmSync } from "node:fs";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { expect, onTestFinished, test } from "vitest";
import { blockOf } from "../../test/support/page-commands.ts";

const PAGE = "docs/operate/standalone.md";

test("a restore changes neither an existing data folder nor its database outside that folder", () => {
  const cwd = mkdtempSync(join(tmpdir(), "restore-"));
  onTestFinished(() => rmSync(cwd, { recursive: true }));
  const env = { PATH: process.env["PATH"], HOME: join(cwd, "a home") };
  // The database's real path never has a space, but the temporary folder may.
  const sh = (script: string) =>
    execFileSync("/bin/sh", ["-c", `IFS=\n${script}`], { cwd, env, encoding: "utf8", stdio: "pipe" });
  const databaseOf = (folder: string) => sh(`cd "$(cat ~/${folder}/postgres-moved-to)" && cat *`);
  sh('mkdir -p ~/myriarch-data lib/db; echo "$PWD/lib/db" > ~/myriarch-data/postgres-moved-to; echo saved > lib/db/a');
  sh(blockOf(PAGE, "tar -cPf"));
  sh("echo changed > lib/db/a; echo added > lib/db/b");
  expect(() => sh(blockOf(PAGE, "tar -xpf"))).toThrow(expect.objectContaining({ status: 1 }));
  sh("mv ~/myriarch-data ~/old");
  sh(blockOf(PAGE, "tar -xpf"));
  expect([databaseOf("myriarch-data"), databaseOf("old")]).toEqual(["saved\n", "changed\nadded\n"]);
});
