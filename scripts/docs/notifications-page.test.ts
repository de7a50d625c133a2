/**
 * The pages on notifications list the kinds, keys and headers that exist, and their sample code verifies signatures.
 */
import { createHmac } from "node:crypto";
import { readFileSync } from "node:fs";
import { expect, test } from "vitest";
import { describeNotification } from "../../src/domain/notify/describe.ts";
import { NOTIFICATION_KINDS } from "../../src/domain/notify/kinds.ts";
import { signedContent } from "../../src/domain/notify/messages.ts";
import { MOST_TRIES } from "../../src/domain/notify/retry.ts";
import { notificationTargets } from "../../src/domain/config/notifications.ts";
import { parseServerConfig } from "../../src/domain/config/server-config.ts";
import { SAMPLES } from "../../test/support/rows/notification-samples.ts";

const page = readFileSync(new URL("../../docs/guides/notifications.md", import.meta.url), "utf8");
const kinds = readFileSync(new URL("../../docs/reference/notification-kinds.md", import.meta.url), "utf8");
/** This page's first YAML block is a complete server configuration. */
const airGap = readFileSync(new URL("../../docs/guides/releases.md", import.meta.url), "utf8");
const block = (language: string, of = page): string =>
  new RegExp(`\`\`\`${language}\\n(.*?)\`\`\``, "s").exec(of)?.[1] ?? "";

test("each notification kind has a table row that lists its data fields", () => {
  const [table = ""] = kinds.split("\n## ");
  const rows = Array.from(table.matchAll(/^\| `([a-z_]+)` \| (.+) \| (.+) \|$/gm), ([, kind = "", , data = ""]) => ({
    kind,
    data,
  }));
  expect(rows.map(({ kind }) => kind).toSorted()).toEqual(Object.keys(NOTIFICATION_KINDS).toSorted());
  for (const { kind, data } of rows) {
    if (data === "the same") continue;
    const named = Array.from(data.matchAll(/`(\w+)`/g), ([, field]) => field);
    expect(named, kind).toEqual(Object.keys(SAMPLES[kind as keyof typeof SAMPLES]));
  }
});

test("each receiver key is documented, and the example is valid without warnings", () => {
  for (const key of Object.keys(notificationTargets.unwrap().element.shape)) expect(page).toContain(`\`${key}\``);
  const result = parseServerConfig(`${block("yaml", airGap)}\n${block("yaml")}`, "server.yaml", {});
  expect(result).toMatchObject({ ok: true, warnings: [] });
});

test("the documented number of delivery tries matches the code", () => {
  expect(page).toContain(`${MOST_TRIES} times`);
});

test("the example payload matches a real notification", () => {
  const { kind, title, todo, link, data } = JSON.parse(block("json")) as Record<string, string> & { data: object };
  const told = describeNotification(kind ?? "", { ...data });
  expect({ title, todo }).toEqual({ title: told.title, todo: told.todo });
  expect(link).toBe(`https://fleet.example.com${told.path}`);
});

test("the sample code accepts a valid signature, and rejects altered, expired or unsigned requests", async () => {
  type Verify = (headers: Record<string, string>, body: string, secret: string, nowS?: number) => boolean;
  const { verify } = (await import(`data:text/javascript,${encodeURIComponent(block("js"))}`)) as { verify: Verify };
  const [id, body, time] = ["u/hook", '{"v":1}', 1_800_000_000];
  const signature = createHmac("sha256", "secret")
    .update(signedContent(id, time, body))
    .digest("base64");
  const headers = { "webhook-id": id, "webhook-timestamp": String(time), "webhook-signature": `v1,${signature}` };
  expect(verify(headers, body, "secret", time + 10)).toBe(true);
  expect(verify(headers, body, "other", time)).toBe(false);
  expect(verify(headers, `${body} `, "secret", time)).toBe(false);
  expect(verify({ ...headers, "webhook-id": "u/other" }, body, "secret", time)).toBe(false);
  expect(verify(headers, body, "secret", time + 301)).toBe(false);
  expect(verify({}, body, "secret", time)).toBe(false);
});
