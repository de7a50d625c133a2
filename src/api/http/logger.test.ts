import { expect, test } from "vitest";
import { createLogger } from "./logger.ts";

const SECRET = "s3cret".repeat(4);

test.each([
  { token: SECRET },
  { taskToken: SECRET },
  { headers: { authorization: SECRET } },
  { req: { url: `/login?link=${SECRET}` } },
  { err: new Error(`cannot reach "postgres://user:p@${SECRET}@db/name"`) },
  { said: [{ text: `Bearer ${SECRET}\n"myr_enroll_${SECRET}"` }] },
])("the logger redacts the secret in case %# and keeps the other fields", (fields) => {
  let line = "";
  const kept = { url: "http://host:80", by: "a@example.com" };
  const log = createLogger({ name: "test", level: "info" }, { write: (text) => void (line = text) });
  log.info({ ...fields, ...kept });
  expect(line).not.toContain("s3cret");
  expect(JSON.parse(line)).toMatchObject(kept);
});
