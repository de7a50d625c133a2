/** The text, formats and retry schedule of notifications. */
import fc from "fast-check";
import { describe, expect, test } from "vitest";
import { SAMPLES } from "../../../test/support/rows/notification-samples.ts";
import { runMyrctl } from "../../cli/program.ts";
import { describeNotification } from "./describe.ts";
import { EVENT_KINDS, NOTIFICATION_KINDS, type NotificationKind } from "./kinds.ts";
import { emailText, slackBody, webhookBody } from "./messages.ts";
import { MOST_TRIES, readRetryAfter, retryDelayMs } from "./retry.ts";

const KINDS = Object.keys(NOTIFICATION_KINDS) as NotificationKind[];
const told = KINDS.map((kind) => ({ kind, ...describeNotification(kind, SAMPLES[kind]) }));

test("each kind says what happened and what to do, with no missing value", () => {
  expect(EVENT_KINDS).toHaveLength(KINDS.length - 1);
  for (const { title, todo, path } of told) {
    expect(`${title} ${todo} ${path}`).not.toMatch(/undefined|null|NaN|\[object/);
    expect([title.length > 10, todo.length > 10, path.startsWith("/")]).toEqual([true, true, true]);
  }
});

test("a rollback that missed hosts is not announced like a complete one", () => {
  const complete = describeNotification("rollout_rolled_back", SAMPLES.rollout_rolled_back);
  const missed = describeNotification("rollout_rolled_back", { ...SAMPLES.rollout_rolled_back, notRolledBack: 2 });
  expect(missed.title).not.toBe(complete.title);
  expect(missed.todo).toContain("myrctl rollouts show edge/3");
});

test("every myrctl command that a notification names exists", async () => {
  const commands = new Set(
    told.flatMap(({ todo }) => Array.from(todo.matchAll(/`myrctl ([a-z-]+ [a-z-]+)/g), ([, it = ""]) => it)),
  );
  expect(commands.size).toBeGreaterThan(5);
  for (const command of commands) {
    const [group = "", sub = ""] = command.split(" ");
    const out: string[] = [];
    const io = { out: (text: string) => void out.push(text), err: (text: string) => void out.push(text) };
    await runMyrctl([group, "--help"], {}, io, "0");
    expect(out.join("\n"), command).toMatch(new RegExp(`^  ${sub}\\b`, "m"));
  }
});

test("an unknown kind or data from another release is still reported", () => {
  expect(describeNotification("moon_phase", { full: true }).title).toBe("moon_phase");
  for (const kind of KINDS) expect(describeNotification(kind, {}).title.length).toBeGreaterThan(3);
});

test("external text cannot inject a line break", () => {
  fc.assert(
    fc.property(fc.string({ unit: "binary", maxLength: 2_000 }), (because) => {
      const { title } = describeNotification("change_held", { fleet: "edge", n: 3, because });
      expect(title).not.toMatch(/[\p{Cc}\p{Zl}\p{Zp}]/u);
      expect(title.length).toBeLessThanOrEqual(500);
      const message = {
        uid: "u",
        kind: "change_held",
        at: "2026-11-29T02:14:07Z",
        data: { fleet: "edge", n: 3, because },
      };
      expect(emailText(message, "https://x").subject.length).toBeLessThanOrEqual(170);
      expect(JSON.parse(webhookBody(message, "https://x"))).toMatchObject({
        v: 1,
        id: "u",
        link: "https://x/#/fleets/edge",
      });
      const { text } = JSON.parse(slackBody(message, "https://x")) as { text: string };
      expect(text.match(/</g)).toHaveLength(1); // our link only
    }),
  );
});

test.each([
  ["@channel", "@|channel"],
  ["ask @here, (@all) or x.@ada", "ask @|here, (@|all) or x.@|ada"],
  ["<!channel> &#64;all", "&lt;!channel&gt; &amp;#64;all"],
  ["[docs](https://a.example) ![](https://b.example)", "[docs]|(https://a.example) ![]|(https://b.example)"],
  ["ada@example.com, hosts[0]", "ada@example.com, hosts[0]"],
])("in a chat message, %s is neither a mention nor a labeled link", (because, sent) => {
  const data = { fleet: "edge", n: 3, because };
  const body = slackBody({ uid: "u", kind: "change_held", at: "2026-11-29T02:14:07Z", data }, "https://x");
  expect((JSON.parse(body) as { text: string }).text).toContain(sent.replaceAll("|", "\u200b"));
});

describe("delivery retries", () => {
  test("back off from 10 s to half an hour, and end after about a day", () => {
    expect([1, 2, 3, 8, 9, 50].map((attempt) => retryDelayMs(attempt, null) / 1_000)).toEqual([
      10, 20, 40, 1_280, 1_800, 1_800,
    ]);
    const all = Array.from({ length: MOST_TRIES - 1 }, (_, i) => retryDelayMs(i + 1, null)).reduce((a, b) => a + b, 0);
    expect(all / 3_600_000).toBeGreaterThan(23);
    expect(all / 3_600_000).toBeLessThan(25);
  });

  test("honor the receiver's Retry-After, up to an hour", () => {
    expect(retryDelayMs(1, 120_000)).toBe(120_000);
    expect(retryDelayMs(5, 1_000)).toBe(160_000);
    expect(retryDelayMs(1, 86_400_000)).toBe(3_600_000);
    expect(readRetryAfter("120", 0, Date.parse)).toBe(120_000);
    expect(readRetryAfter("Thu, 01 Jan 1970 00:01:00 GMT", 0, Date.parse)).toBe(60_000);
    expect(readRetryAfter("Thu, 01 Jan 1970 00:01:00 GMT", 120_000, Date.parse)).toBe(0);
    expect([readRetryAfter("soon", 0, Date.parse), readRetryAfter(undefined, 0, Date.parse)]).toEqual([null, null]);
  });
});
