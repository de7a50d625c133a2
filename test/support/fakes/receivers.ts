/** A web server and a mail server on loopback that record the notifications they receive. */
import { once } from "node:events";
import { createServer, type IncomingHttpHeaders, type ServerResponse } from "node:http";
import type { AddressInfo, Server } from "node:net";
import { SMTPServer, type SMTPServerOptions } from "smtp-server";

export type Received = { path: string; headers: IncomingHttpHeaders; body: string };
export type WebReceiver = {
  url: string;
  got: Received[];
  /** Sets the handler that answers requests. The default answers 204. */
  answer: (next: (it: Received, response: ServerResponse) => void) => void;
  /** Resolves after `n` requests. */
  count: (n: number) => Promise<void>;
  /** Clears the recorded requests, and restores the default handler. */
  reset: () => void;
  close: () => Promise<void>;
};
export type Mail = { from: string; to: string[]; headers: Record<string, string>; text: string; login: string | null };
export type MailReceiver = {
  port: number;
  got: Mail[];
  count: (n: number) => Promise<void>;
  close: () => Promise<void>;
};

function counted<T>(): { got: T[]; add: (it: T) => void; count: (n: number) => Promise<void> } {
  const got: T[] = [];
  let waiting: (() => void)[] = [];
  return {
    got,
    add: (it) => {
      got.push(it);
      const woken = waiting;
      waiting = [];
      for (const wake of woken) wake();
    },
    count: async (n) => {
      while (got.length < n) await new Promise<void>((resolve) => waiting.push(resolve));
    },
  };
}

export async function createWebReceiver(): Promise<WebReceiver> {
  const { got, add, count } = counted<Received>();
  const accept = (_: Received, response: ServerResponse): void => void response.writeHead(204).end();
  let answer = accept;
  const server = createServer((request, response) => {
    const pieces: Buffer[] = [];
    request.on("data", (piece: Buffer) => pieces.push(piece));
    request.on("end", () => {
      const { url = "", headers } = request;
      const it = { path: url, headers, body: Buffer.concat(pieces).toString("utf8") };
      response.once("close", () => add(it));
      answer(it, response);
    });
  });
  server.listen(0, "127.0.0.1");
  await once(server, "listening");
  return {
    url: `http://127.0.0.1:${(server.address() as AddressInfo).port}`,
    got,
    count,
    answer: (next) => void (answer = next),
    reset: () => {
      got.length = 0;
      answer = accept;
    },
    close: async () => {
      server.closeAllConnections();
      await new Promise((resolve) => server.close(resolve));
    },
  };
}

/** `refuse` lists the recipients that the server rejects with 550. */
export async function createMailReceiver(
  options: SMTPServerOptions = {},
  refuse: readonly string[] = [],
): Promise<MailReceiver> {
  const { got, add, count } = counted<Mail>();
  const server = new SMTPServer({
    authOptional: true,
    disabledCommands: ["STARTTLS"],
    disableReverseLookup: true,
    onRcptTo: ({ address }, _, done) =>
      done(refuse.includes(address) ? Object.assign(new Error("no such user"), { responseCode: 550 }) : null),
    onData: (stream, session, done) => {
      const pieces: Buffer[] = [];
      stream.on("data", (piece: Buffer) => pieces.push(piece));
      stream.on("end", () => {
        const { mailFrom, rcptTo } = session.envelope;
        const envelope = { from: mailFrom === false ? "" : mailFrom.address, to: rcptTo.map(({ address }) => address) };
        done();
        add({
          ...envelope,
          ...read(Buffer.concat(pieces).toString("utf8")),
          login: (session.user as string | undefined) ?? null,
        });
      });
    },
    ...options,
  });
  server.listen(0, "127.0.0.1");
  const listening: Server = server.server;
  await once(listening, "listening");
  const { port } = listening.address() as AddressInfo;
  return { port, got, count, close: () => new Promise((resolve) => server.close(() => resolve())) };
}

/** Headers (unfolded, by lower-case name) and text of one plain message. */
function read(message: string): Pick<Mail, "headers" | "text"> {
  const [head = "", ...rest] = message.split("\r\n\r\n");
  const lines = head.replaceAll(/\r\n[ \t]+/g, " ").split("\r\n");
  const headers = Object.fromEntries(
    lines.map((line) => [line.slice(0, line.indexOf(":")).toLowerCase(), line.slice(line.indexOf(":") + 1).trim()]),
  );
  const text = rest.join("\r\n\r\n");
  return { headers, text: headers["content-transfer-encoding"] === "quoted-printable" ? unquoted(text) : text };
}

const unquoted = (text: string): string =>
  Buffer.from(
    text
      .replaceAll("=\r\n", "")
      .replaceAll(/=([0-9A-F]{2})/g, (_, hex: string) => String.fromCharCode(Number(`0x${hex}`))),
    "latin1",
  ).toString("utf8");
