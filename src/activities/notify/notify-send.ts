/**
 * Sends one notification to one receiver by HTTP or SMTP. It connects only to the configured address, which may be
 * private, and follows no redirects. An error never contains the address, a secret, or the response, which could
 * contain either.
 */
import { createHmac } from "node:crypto";
import { request, type Dispatcher } from "undici";
import { validateTargetUrl, type NotifyTarget } from "../../domain/config/notifications.ts";
import type { Secret } from "../../domain/config/secret.ts";
import { failure, isFailure, type Failure } from "../../domain/errors.ts";
import {
  emailText,
  idempotencyKey,
  signedContent,
  slackBody,
  webhookBody,
  type Outgoing,
} from "../../domain/notify/messages.ts";
import { readRetryAfter } from "../../domain/notify/retry.ts";
import { createDispatcher } from "../../net/dispatcher.ts";
import { connectionTrouble } from "../../net/connection-trouble.ts";

/** `note`: a warning about a successful delivery. */
export type Sent = { note: Failure | null };
/** A failed delivery. `askedMs` is the receiver's Retry-After delay, if any. */
export class NotSent extends Error {
  override readonly name = "NotSent";
  readonly failure: Failure;
  readonly askedMs: number | null;
  constructor(it: Failure, askedMs: number | null = null) {
    super(it.message, { cause: it });
    this.failure = it;
    this.askedMs = askedMs;
  }
}
export type Sender = {
  /**
   * Resolves once the receiver has accepted the message. Throws `NotSent`, which is retryable unless its code is
   * `notification_refused`.
   */
  send(target: NotifyTarget, message: Outgoing): Promise<Sent>;
  close(): Promise<void>;
};
type SenderDeps = {
  publicUrl: string;
  secretOf: (secret: Secret) => Promise<string>;
  now: () => Date;
  /** The timeout of one delivery attempt. */
  timeoutMs?: number;
};

const TIMEOUT_MS = 10_000;

export function createSender({ timeoutMs = TIMEOUT_MS, ...deps }: SenderDeps): Sender {
  const agent = createDispatcher({ connectTimeoutMs: timeoutMs, idleTimeoutMs: timeoutMs });
  const post = { ...deps, agent, timeoutMs };
  return {
    send: async (target, message) => {
      if (target.type === "email") return mail(post, target, message);
      const body = (target.type === "webhook" ? webhookBody : slackBody)(message, deps.publicUrl);
      return hook(post, target, message, body);
    },
    close: () => agent.close(),
  };
}

type Post = Omit<SenderDeps, "timeoutMs"> & { agent: Dispatcher; timeoutMs: number };
type Hook = Extract<NotifyTarget, { type: "webhook" | "slack" }>;

async function hook(post: Post, target: Hook, message: Outgoing, body: string): Promise<Sent> {
  const url = await readConfigured(post, target, target.url);
  const wrong = validateTargetUrl(url);
  if (wrong !== undefined) throw broken(target, `its url ${wrong}`);
  const headers: Record<string, string> = {
    "content-type": "application/json",
    "user-agent": "myriarch",
    "idempotency-key": idempotencyKey(message, target.name),
    ...(target.type === "webhook" && (await signatureOf(post, target, message, body))),
  };
  const { statusCode, headers: answer } = await asked(post, target, url, headers, body);
  if (statusCode >= 200 && statusCode < 300) return { note: null };
  const after = answer["retry-after"];
  const patience = readRetryAfter(typeof after === "string" ? after : undefined, post.now().getTime(), Date.parse);
  const because =
    statusCode < 400 && statusCode >= 300
      ? `HTTP ${statusCode} redirect; configure the final URL instead`
      : `HTTP ${statusCode}`;
  const isPassing = statusCode >= 500 || PASSING.has(statusCode);
  if (isPassing) throw new NotSent(failure("notification_unreachable", { target: target.name, because }), patience);
  throw new NotSent(failure("notification_refused", { target: target.name, because }));
}
/** Retryable 4xx statuses: Request Timeout, Too Early and Too Many Requests. */
const PASSING = new Set([408, 425, 429]);

async function asked(post: Post, target: Hook, url: string, headers: Record<string, string>, body: string) {
  try {
    const signal = AbortSignal.timeout(post.timeoutMs);
    const answer = await request(url, { method: "POST", headers, body, dispatcher: post.agent, signal });
    // Only the status matters. The limit guards against an endless body.
    await answer.body.dump({ limit: MAX_ANSWER_BYTES, signal });
    return answer;
  } catch (error) {
    throw new NotSent(
      failure(
        "notification_unreachable",
        { target: target.name, because: connectionTrouble(error, post.timeoutMs) },
        error,
      ),
    );
  }
}
const MAX_ANSWER_BYTES = 65_536;

async function signatureOf(
  post: Post,
  target: Extract<NotifyTarget, { type: "webhook" }>,
  message: Outgoing,
  body: string,
): Promise<Record<string, string>> {
  const secret = await readConfigured(post, target, target.secret);
  return signedHeaders(idempotencyKey(message, target.name), post.now(), body, secret);
}

/** Standard Webhooks headers. The signature covers the ID, this attempt's time and the body. */
export function signedHeaders(id: string, now: Date, body: string, secret: string): Record<string, string> {
  const timestampS = Math.floor(now.getTime() / 1_000);
  const signature = createHmac("sha256", signingKey(secret))
    .update(signedContent(id, timestampS, body))
    .digest("base64");
  return { "webhook-id": id, "webhook-timestamp": String(timestampS), "webhook-signature": `v1,${signature}` };
}

/**
 * Decodes a secret in the Standard Webhooks format, `whsec_` plus base64. Any other string is used as the key as is.
 */
export const signingKey = (secret: string): Buffer =>
  secret.startsWith("whsec_") ? Buffer.from(secret.slice("whsec_".length), "base64") : Buffer.from(secret);

type Email = Extract<NotifyTarget, { type: "email" }>;

/** Sends an email. Retries use the same Message-ID, so that a mailbox shows it only once. */
async function mail(post: Post, target: Email, message: Outgoing): Promise<Sent> {
  const { host, port, security, login, timeoutMs } = { ...target, timeoutMs: post.timeoutMs };
  const { createTransport } = await import("nodemailer"); // slow to load, and most installations send no mail
  const transport = createTransport({
    host,
    port,
    secure: security === "tls",
    requireTLS: security === "starttls",
    ignoreTLS: security === "none",
    ...(login !== undefined && {
      auth: { user: login.username, pass: await readConfigured(post, target, login.password) },
    }),
    connectionTimeout: timeoutMs,
    greetingTimeout: timeoutMs,
    socketTimeout: timeoutMs,
    disableFileAccess: true,
    disableUrlAccess: true,
  });
  const id = idempotencyKey(message, target.name);
  const domain = new URL(post.publicUrl).hostname;
  try {
    const { rejected } = await transport.sendMail({
      from: target.from,
      to: [...target.to],
      ...emailText(message, post.publicUrl),
      date: new Date(message.at),
      messageId: `<${id.replace("/", ".")}@${domain}>`,
      headers: { "Auto-Submitted": "auto-generated", "X-Myriarch-Kind": message.kind, "Idempotency-Key": id },
    });
    if (rejected.length === 0) return { note: null };
    const counts = { target: target.name, refused: rejected.length, of: target.to.length };
    return { note: failure("notification_recipients_refused", counts) };
  } catch (error) {
    throw notMailed(target, error, timeoutMs);
  } finally {
    transport.close();
  }
}

const STEPS: Readonly<Record<string, string>> = { EAUTH: "the login", ETLS: "STARTTLS", EENVELOPE: "the recipients" };

/** An SMTP 5xx reply is a permanent failure. A 4xx reply, or no reply, is retryable. */
function notMailed(target: Email, error: unknown, timeoutMs: number): NotSent {
  const reply = (error as { responseCode?: unknown }).responseCode;
  if (typeof reply !== "number")
    return new NotSent(
      failure("notification_unreachable", { target: target.name, because: connectionTrouble(error, timeoutMs) }, error),
    );
  const step = STEPS[String((error as { code?: unknown }).code)] ?? "the message";
  const detail = { target: target.name, because: `the mail server answered ${step} with ${reply}` };
  return new NotSent(
    reply >= 500 ? failure("notification_refused", detail, error) : failure("notification_unreachable", detail, error),
  );
}

async function readConfigured({ secretOf }: Post, target: NotifyTarget, secret: Secret): Promise<string> {
  try {
    return await secretOf(secret);
  } catch (error) {
    if (isFailure(error)) throw broken(target, error.message, error);
    throw error;
  }
}
const broken = (target: NotifyTarget, because: string, cause?: unknown): NotSent =>
  new NotSent(failure("notification_target_broken", { target: target.name, because }, cause));
