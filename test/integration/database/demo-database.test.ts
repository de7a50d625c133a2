import { expect, onTestFinished, test } from "vitest";
import { checkDemoDatabase } from "../../../src/demo/check-database.ts";
import { TOKEN_NAME } from "../../../src/demo/stage/credentials.ts";
import { createEnrollmentToken } from "../../../src/store/auth/tokens.ts";
import { createTestDatabase } from "../../support/database.ts";

test("the quickstart uses an empty database or its own, and no other", async () => {
  const database = await createTestDatabase();
  onTestFinished(() => database.drop());
  const { pool, url } = database;
  const addToken = (name: string) =>
    createEnrollmentToken(pool, { name, createdBy: "ada", expiresAt: null, labels: {}, at: new Date() });
  await expect(checkDemoDatabase(url)).resolves.toBeUndefined();
  await addToken("production");
  await expect(checkDemoDatabase(url)).rejects.toThrow("DATABASE_URL");
  await addToken(TOKEN_NAME);
  await expect(checkDemoDatabase(url)).resolves.toBeUndefined();
  await pool.query("alter schema public rename to earlier; create schema public");
  await expect(checkDemoDatabase(url)).resolves.toBeUndefined();
  await pool.query("create table orders ()");
  await expect(checkDemoDatabase(url)).rejects.toThrow("DATABASE_URL");
  await expect(checkDemoDatabase(`${url}_absent`)).rejects.toThrow(/DATABASE_URL.*_absent/);
});
