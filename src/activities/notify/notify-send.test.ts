/** One delivery attempt: the message, the handling of each response, and the error text. */
import { createHmac } from "node:crypto";
import { once } from "node:events";
import { createServer } from "node:net";
import type { AddressInfo } from "node:net";
import { afterAll, afterEach, beforeAll, beforeEach, describe, expect, onTestFinished, test } from "vitest";
import { createMailReceiver, createWebReceiver, type WebReceiver } from "../../../test/support/fakes/receivers.ts";
import type { NotifyTarget } from "../../domain/config/notifications.ts";
import type { Secret } from "../../domain/config/secret.ts";
import { failure } from "../../domain/errors.ts";
import type { Outgoing } from "../../domain/notify/messages.ts";
import { createSender, NotSent, signingKey, type Sender } from "./notify-send.ts";

const MESSAGE: Outgoing = {
  uid: "6d1f7a2e-0000-4000-8000-000000000001",
  kind: "change_held",
  at: "2026-11-29T02:14:07.123Z",
  data: { fleet: "edge", n: 3, because: "rollout 3 was aborted: <!channel>\r\nBcc: evil@example.com" },
};
const NOW = new Date("2026-11-29T02:15:00.000Z");
const SECRET = "marked-secret-of-the-hook";
const inline = (value: string): Secret => ({ kind: "inline", value });

let web: WebReceiver;
let sender: Sender;
const senderOf = (timeoutMs: number): Sender =>
  createSender({
    publicUrl: "https://fleet.example.com",
    now: () => NOW,
    timeoutMs,
    secretOf: async (secret) => {
      if (secret.kind === "inline") return secret.value;
      throw failure("config_invalid", { issues: "the secret file /etc/gone cannot be read" });
    },
  });
beforeAll(() => void (sender = senderOf(60_000)));
afterAll(() => sender.close());
beforeEach(async () => {
  web = await createWebReceiver();
});
afterEach(() => web.close());

const hook = (path = "/T0/marked-token"): NotifyTarget => ({
  name: "hook",
  type: "webhook",
  events: [],
  url: inline(`${web.url}${path}`),
  secret: inline(SECRET),
});
const chat = (): NotifyTarget => ({
  name: "chat",
  type: "slack",
  events: [],
  url: inline(`${web.url}/T0/marked-token`),
});
const post = (port: number, more: Partial<Extract<NotifyTarget, { type: "email" }>> = {}): NotifyTarget => ({
  name: "post",
  type: "email",
  events: [],
  host: "127.0.0.1",
  port,
  security: "none",
  from: "myriarch@example.com",
  to: ["ops@example.com"],
  ...more,
});
async function refusal(target: NotifyTarget, by = sender): Promise<NotSent> {
  const error: unknown = await by.send(target, MESSAGE).catch((it: unknown) => it);
  if (!(error instanceof NotSent)) throw new Error("it was sent", { cause: error });
  const all = `${error.message} ${error.failure.message}`;
  for (const hidden of ["marked", web.url, SECRET]) expect(all).not.toContain(hidden);
  return error;
}

describe("a webhook", () => {
  test("is signed over its ID, time and body, and keeps its idempotency key across retries", async () => {
    await sender.send(hook(), MESSAGE);
    await sender.send(hook(), MESSAGE);
    const [first, second] = web.got;
    expect(first?.body).toBe(second?.body);
    const id = `${MESSAGE.uid}/hook`;
    expect(first?.headers).toMatchObject({
      "webhook-id": id,
      "idempotency-key": id,
      "content-type": "application/json",
    });
    const time = String(NOW.getTime() / 1_000);
    const expected = createHmac("sha256", SECRET).update(`${id}.${time}.${first?.body}`).digest("base64");
    expect(first?.headers).toMatchObject({ "webhook-timestamp": time, "webhook-signature": `v1,${expected}` });
  });

  test("signature matches the Standard Webhooks test vector", () => {
    // https://github.com/standard-webhooks/standard-webhooks, its test vector
    const key = signingKey("whsec_MfKQ9r8GKYqrTwjUPD8ILPZIo2LaLaSw");
    const signed = 'msg_p5jXN8AQM9LWM0D4loKWxJek.1614265330.{"test": 2432232314}';
    expect(createHmac("sha256", key).update(signed).digest("base64")).toBe(
      "g0hM9SsE+OTPJTGt/tmIKtSyZlE3uFJELVlNIOLJ1OE=",
    );
  });

  test.each([
    [503, "notification_unreachable", "HTTP 503"],
    [429, "notification_unreachable", "HTTP 429"],
    [408, "notification_unreachable", "HTTP 408"],
    [404, "notification_refused", "HTTP 404"],
    [410, "notification_refused", "HTTP 410"],
  ])("that gets HTTP %i fails with %s", async (status, code, because) => {
    web.answer(
      (it, response) => void response.writeHead(status, { "retry-after": "120" }).end(`no ${it.path} ${SECRET}`),
    );
    const { failure: why, askedMs } = await refusal(hook());
    expect(why.code).toBe(code);
    expect(why.message).toContain(because);
    if (code === "notification_unreachable") expect(askedMs).toBe(120_000);
  });

  test("follows no redirect", async () => {
    const elsewhere = await createWebReceiver();
    web.answer((_, response) => void response.writeHead(302, { location: `${elsewhere.url}/steal` }).end());
    expect((await refusal(hook())).failure).toMatchObject({ code: "notification_refused" });
    expect(elsewhere.got).toEqual([]);
    await elsewhere.close();
  });

  test("fails without hanging on a missing response, a partial response or a refused connection", async () => {
    const impatient = senderOf(1_000);
    onTestFinished(() => impatient.close());
    web.answer(() => undefined);
    expect((await refusal(hook(), impatient)).failure.message).toMatch(/\b1 s\b/);
    web.answer((_, response) => void response.writeHead(200, { "content-length": "10" }).write("ha"));
    expect((await refusal(hook(), impatient)).failure.code).toBe("notification_unreachable");
    const gone = await createWebReceiver();
    await gone.close();
    const away = { ...hook(), url: inline(`${gone.url}/marked`) } as NotifyTarget;
    expect((await refusal(away)).failure.message).toContain("ECONNREFUSED");
  });

  test("with an unreadable secret or an invalid URL is not called", async () => {
    const lost = { ...hook(), secret: { kind: "file", path: "/etc/gone" } } as NotifyTarget;
    expect((await refusal(lost)).failure).toMatchObject({ code: "notification_target_broken" });
    const odd = { ...hook(), url: inline("ftp://marked.example.com") } as NotifyTarget;
    expect((await refusal(odd)).failure.message).toMatchInlineSnapshot(
      `"notification target hook cannot be used: its url must be an absolute http or https URL"`,
    );
    expect(web.got).toEqual([]);
  });
});

test("external text in a chat message cannot mention a channel", async () => {
  await sender.send(chat(), MESSAGE);
  const { text } = JSON.parse(web.got[0]?.body ?? "") as { text: string };
  expect(text).toContain("&lt;!channel&gt; Bcc: evil@example.com");
  expect(text).toContain("<https://fleet.example.com/#/fleets/edge|Open Myriarch>");
  expect(web.got[0]?.headers["webhook-signature"]).toBeUndefined();
});

describe("mail", () => {
  test("keeps its ID across retries, has a one-line subject, and is sent with authentication", async () => {
    const mail = await createMailReceiver({
      allowInsecureAuth: true,
      onAuth: ({ username, password }, _, done) =>
        password === SECRET ? done(null, { user: username ?? "" }) : done(new Error("no")),
    });
    const target = post(mail.port, { login: { username: "myriarch", password: inline(SECRET) } });
    await sender.send(target, MESSAGE);
    await sender.send(target, MESSAGE);
    expect(mail.got.map(({ headers }) => headers["message-id"])).toEqual(
      Array.from({ length: 2 }, () => `<${MESSAGE.uid}.post@fleet.example.com>`),
    );
    expect(mail.got[0]).toMatchObject({ from: "myriarch@example.com", to: ["ops@example.com"], login: "myriarch" });
    expect(mail.got[0]?.headers).toMatchObject({
      subject: expect.stringMatching(/^\[Myriarch\] .*edge.*: <!channel> Bcc: evil@example\.com$/) as string,
      "auto-submitted": "auto-generated",
      "x-myriarch-kind": "change_held",
    });
    expect(mail.got[0]?.headers["bcc"]).toBeUndefined();
    expect(mail.got[0]?.text).toContain("https://fleet.example.com/#/fleets/edge");
    const wrong = post(mail.port, { login: { username: "myriarch", password: inline("marked-wrong") } });
    expect((await refusal(wrong)).failure).toMatchObject({
      code: "notification_refused",
      message: expect.stringContaining("535") as string,
    });
    await mail.close();
  });

  test("is delivered with a note if some recipients are rejected, and fails if all are", async () => {
    const mail = await createMailReceiver({}, ["gone@example.com"]);
    const some = post(mail.port, { to: ["ops@example.com", "gone@example.com"] });
    expect((await sender.send(some, MESSAGE)).note).toMatchObject({ code: "notification_recipients_refused" });
    expect(mail.got.map(({ to }) => to)).toEqual([["ops@example.com"]]);
    expect((await refusal(post(mail.port, { to: ["gone@example.com"] }))).failure.code).toBe("notification_refused");
    await mail.close();
  });

  test("is not sent without STARTTLS or with an untrusted certificate", async () => {
    const plain = await createMailReceiver();
    expect((await refusal(post(plain.port, { security: "starttls" }))).failure.message).toContain("STARTTLS with 5");
    await plain.close();
    const strange = await createMailReceiver({ disabledCommands: [], logger: false });
    const why = (await refusal(post(strange.port, { security: "starttls" }))).failure;
    expect(why.code).toBe("notification_unreachable");
    expect([plain.got, strange.got]).toEqual([[], []]);
    await strange.close();
  });

  test("to a silent server times out", async () => {
    const silent = createServer(() => undefined).listen(0, "127.0.0.1");
    await once(silent, "listening");
    const { port } = silent.address() as AddressInfo;
    const impatient = senderOf(100);
    expect((await refusal(post(port), impatient)).failure.code).toBe("notification_unreachable");
    await impatient.close();
    silent.close();
  });
});
