/**
 * `import "myriarch"`: the public client (docs/guides/automation.md#the-typed-client). Everything exported here is
 * public API.
 */
import { createAuthorizedApi } from "../client/authorized.ts";
import type { Api } from "../client/client.ts";
import { followEvents, type StreamNews } from "../client/events.ts";

export {
  answered as unwrap,
  ApiProblem,
  NoAnswer,
  type ErrorCode,
  type Known,
  type Schemas,
} from "../client/client.ts";

export type ClientOptions = {
  /** For example `https://fleet.example.com`. */
  server: string;
  token: string;
  /** The timeout for each attempt of a request. Default: 30,000. */
  timeoutMs?: number;
  /** For a proxy or a private CA. Default: the global `fetch`. */
  fetch?: typeof globalThis.fetch;
};

/**
 * A `change` event names the topic to read again. A `reset` event means that events were lost, so read everything
 * again.
 */
export type ServerEvent =
  | { type: "connected" }
  | { type: "change"; topic: string }
  | { type: "reset" }
  | { type: "disconnected"; reason: string };

export type Client = Api & {
  /** Reconnects and resumes until `signal` aborts or the loop ends. Throws `ApiProblem` if the token is refused. */
  events(signal?: AbortSignal): AsyncIterable<ServerEvent>;
};

/** Opens no connection. Throws `TypeError` for an invalid server or token. */
export function createClient(options: ClientOptions): Client {
  if (!URL.canParse(options.server) || !/^https?:$/.test(new URL(options.server).protocol))
    throw new TypeError("server must be an http or https URL, such as https://fleet.example.com");
  const token = typeof options.token === "string" ? options.token.trim() : "";
  // The error of an invalid header would quote the token.
  if (!/^[!-~]+$/.test(token)) throw new TypeError("token must be one API token, without spaces or line breaks");
  const connection = { ...options, server: new URL(options.server).origin, token };
  const { GET, POST, PUT, PATCH, DELETE } = createAuthorizedApi(connection);
  async function* events(signal = new AbortController().signal): AsyncIterable<ServerEvent> {
    for await (const news of followEvents({ ...connection, signal })) if (news.kind !== "ping") yield eventOf(news);
  }
  return { GET, POST, PUT, PATCH, DELETE, events };
}

function eventOf(news: Exclude<StreamNews, { kind: "ping" }>): ServerEvent {
  if (news.kind === "change") return { type: "change", topic: news.topic };
  if (news.kind === "away") return { type: "disconnected", reason: news.why };
  return { type: news.kind === "live" ? "connected" : "reset" };
}
