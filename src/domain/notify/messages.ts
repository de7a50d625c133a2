/** The message for each type of receiver. It depends only on the stored row, so every retry sends the same. */
import { formatTime } from "../format-time.ts";
import { describeNotification } from "./describe.ts";
import { safeJson, visible } from "../text/unshown.ts";

export type Outgoing = {
  /** The notification's ID, which is the same for all retries and targets. */
  uid: string;
  kind: string;
  /** RFC 3339. */
  at: string;
  data: Readonly<Record<string, unknown>>;
};

/** Identifies one notification to one target across retries, so that the receiver can drop duplicates. */
export const idempotencyKey = ({ uid }: Pick<Outgoing, "uid">, target: string): string => `${uid}/${target}`;

/** Version of the webhook body's format. Within a version, fields may be added but never changed or removed. */
const BODY_VERSION = 1;

/** `publicUrl` must not end with a slash. */
export function webhookBody(it: Outgoing, publicUrl: string): string {
  const { title, todo, path } = describeNotification(it.kind, it.data);
  const { uid: id, kind, at, data } = it;
  return safeJson({ v: BODY_VERSION, id, kind, at, title, todo, link: `${publicUrl}${path}`, data });
}

/** Builds the body for Slack's incoming webhooks, which Mattermost, Rocket.Chat and others also accept. */
export function slackBody(it: Outgoing, publicUrl: string): string {
  const { title, todo, path } = describeNotification(it.kind, it.data);
  return JSON.stringify({ text: `*${escaped(title)}*\n${escaped(todo)}\n<${publicUrl}${path}|Open Myriarch>` });
}

/**
 * Keeps user text from mentioning anyone or hiding a link's target. Slack needs only the entities. Mattermost and
 * Rocket.Chat also act on a plain `@channel` and on `[text](url)`. Slack would show a backslash, so a zero-width space
 * breaks those up. An `@` inside a word, as in an email address, mentions no one.
 */
const escaped = (text: string): string =>
  visible(text)
    .replaceAll("&", "&amp;")
    .replaceAll("<", "&lt;")
    .replaceAll(">", "&gt;")
    .replaceAll(/(?<![A-Za-z0-9])@|\](?=\s*[([:])/g, "$&\u200b");

const MAX_SUBJECT = 150;

/** Subject and plain text of an e-mail. */
export function emailText(it: Outgoing, publicUrl: string): { subject: string; text: string } {
  const { title, todo, path } = describeNotification(it.kind, it.data);
  const subject = `[Myriarch] ${title.length > MAX_SUBJECT ? `${title.slice(0, MAX_SUBJECT - 1)}…` : title}`;
  const text = [title, todo, `${publicUrl}${path}`, `${it.kind}, ${formatTime(it.at)}`].map(visible).join("\n\n");
  return { subject: visible(subject), text: `${text}\n` };
}

/**
 * The text that `webhook-signature` signs, as in Standard Webhooks. It covers the ID and timestamp as well as the body.
 */
export const signedContent = (id: string, timestampS: number, body: string): string => `${id}.${timestampS}.${body}`;
