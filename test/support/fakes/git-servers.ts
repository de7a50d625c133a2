/**
 * Git servers for SSH (ssh2), HTTPS (git's http-backend) and the `git://` protocol. Each passes the connection to the
 * system's git, and can interrupt or stall the response.
 */
import { spawn, type ChildProcess } from "node:child_process";
import { once } from "node:events";
import { mkdtemp, rm, writeFile } from "node:fs/promises";
import type { IncomingMessage, ServerResponse } from "node:http";
import { createServer as createHttps } from "node:https";
import { createServer, type AddressInfo, type Server, type Socket } from "node:net";
import { tmpdir } from "node:os";
import { join } from "node:path";
import type { Duplex } from "node:stream";
import ssh2 from "ssh2";
import { lowPort } from "../low-port.ts";
import { createTestAuthority, type Issued } from "./certificates.ts";

/** `cut` closes the connection after `afterBytes` of the response. `silent` stops sending there, and leaves it open. */
export type Behaviour =
  | { kind: "serve" }
  | { kind: "cut"; afterBytes: number }
  | { kind: "silent"; afterBytes: number };
export type GitServer = {
  url: string;
  port: number;
  behave: (next: Behaviour) => void;
  visits: () => number;
  /** Resolves when the `silent` behavior has stalled a response. */
  stalled: () => Promise<void>;
  close: () => Promise<void>;
};

const ENV = { PATH: process.env["PATH"], HOME: "/nonexistent", GIT_CONFIG_NOSYSTEM: "1", LC_ALL: "C" };
// The test repositories may be owned by another user, which git refuses by default.
const GIT = ["-c", "safe.directory=*"];

type Control = Pick<GitServer, "behave" | "visits" | "stalled"> & {
  /** Starts `git upload-pack`, and connects it to the client. */
  serve(client: Duplex, cut: () => void): ChildProcess;
  visit(): void;
  /** Applies the configured fault to a response chunk, and notifies waiters of a stall. */
  passes(sent: number, chunk: Buffer, cut: () => void): Buffer | undefined;
};

function createControl(bare: string): Control {
  let behaviour: Behaviour = { kind: "serve" };
  let visits = 0;
  let tell: () => void = () => undefined;
  let stall = new Promise<void>((resolve) => (tell = resolve));
  const passes: Control["passes"] = (sent, chunk, cut) => {
    if (behaviour.kind === "serve") return chunk;
    const left = Math.max(0, behaviour.afterBytes - sent);
    if (chunk.length <= left) return chunk;
    if (behaviour.kind === "cut") setImmediate(cut);
    else tell();
    return chunk.subarray(0, left);
  };
  return {
    behave: (next) => {
      behaviour = next;
      stall = new Promise<void>((resolve) => (tell = resolve));
    },
    visits: () => visits,
    visit: () => void (visits += 1),
    stalled: () => stall,
    passes,
    serve: (client, cut) => {
      const git = spawn("git", [...GIT, "upload-pack", bare], { env: ENV, stdio: ["pipe", "pipe", "ignore"] });
      let sent = 0;
      client.pipe(git.stdin);
      git.stdin.on("error", () => undefined); // git ended first
      git.stdout.on("data", (chunk: Buffer) => {
        const passed = passes(sent, chunk, cut);
        sent += chunk.length;
        if (passed !== undefined && passed.length > 0) client.write(passed);
      });
      client.on("error", () => git.kill("SIGKILL"));
      client.on("close", () => git.kill("SIGKILL"));
      return git;
    },
  };
}

const listen = async (server: Server): Promise<number> => {
  server.listen(0, "127.0.0.1");
  await once(server, "listening");
  return (server.address() as AddressInfo).port;
};
/** Closes the listener and its connections. */
function closer(server: Server): { close: () => Promise<void> } {
  const sockets = new Set<Socket>();
  server.on("connection", (socket: Socket) => {
    sockets.add(socket);
    socket.on("error", () => undefined);
    socket.on("close", () => sockets.delete(socket));
  });
  return {
    close: async () => {
      for (const socket of sockets) socket.destroy();
      await new Promise<void>((resolve) => server.close(() => resolve()));
    },
  };
}

/** `git://`: no credential, no encryption. */
export async function createPlainGitServer(bare: string): Promise<GitServer> {
  const control = createControl(bare);
  const server = createServer((socket) => {
    control.visit();
    // The request is one pkt-line (length, command, path and host), but may arrive in several chunks.
    let request = Buffer.alloc(0);
    const read = (chunk: Buffer): void => {
      request = Buffer.concat([request, chunk]);
      const length = Number.parseInt(request.toString("latin1", 0, 4), 16);
      if (request.length < 4 || request.length < length) return;
      socket.off("data", read);
      const git = control.serve(socket, () => socket.destroy());
      git.once("close", () => socket.end());
    };
    socket.on("data", read);
  });
  const { close } = closer(server);
  const port = await listen(server);
  return { ...control, url: `git://127.0.0.1:${port}/x.git`, port, close };
}

export type SshGitServer = GitServer & {
  /** A line for a known_hosts file. */
  knownHost(): string;
  /** Replaces the server's host key, as a reinstallation would. */
  changeHostKey(): Promise<void>;
  /** Sets the public key that is allowed to fetch. */
  allow(publicKey: string): void;
};

/** Uses ECDSA, because about one in 300 Ed25519 keys that ssh2 generates is unreadable. */
export const createSshKey = (): { private: string; public: string } =>
  ssh2.utils.generateKeyPairSync("ecdsa", { bits: 256 });

/** `ssh://git@…`: runs `git upload-pack`, and nothing else. */
export async function createSshGitServer(bare: string): Promise<SshGitServer> {
  const control = createControl(bare);
  let allowed = "";
  let hostKey = createSshKey();
  let listener = await startSsh(await lowPort());

  async function startSsh(port: number): Promise<{ port: number; close(): Promise<void> }> {
    const sockets = new Set<ssh2.Connection>();
    const server = new ssh2.Server({ hostKeys: [hostKey.private] }, (client) => {
      sockets.add(client);
      client.on("error", () => undefined); // a client that does not trust us hangs up
      client.on("close", () => sockets.delete(client));
      client.on("authentication", (context) => (isAllowed(context) ? context.accept() : context.reject(["publickey"])));
      client.on("session", (acceptSession) => {
        const session = acceptSession();
        session.on("env", (accept) => accept?.());
        session.on("exec", (acceptExec, refuse, { command }) => {
          if (!/^git-upload-pack '[^']*'$/.test(command)) return refuse();
          control.visit();
          const stream = acceptExec();
          const git = control.serve(stream, () => client.end());
          git.once("close", (code) => {
            stream.exit(code ?? 1);
            stream.end();
          });
        });
      });
    });
    server.listen(port, "127.0.0.1");
    await once(server, "listening");
    return {
      port: (server.address() as AddressInfo).port,
      close: async () => {
        for (const client of sockets) client.end();
        await new Promise<void>((resolve) => server.close(() => resolve()));
      },
    };
  }

  function isAllowed(context: ssh2.AuthContext): boolean {
    if (context.method !== "publickey" || allowed === "") return false;
    const key = ssh2.utils.parseKey(allowed);
    if (key instanceof Error) throw key;
    if (context.key.algo !== key.type || !context.key.data.equals(key.getPublicSSH())) return false;
    // An SSH client first offers its key without a signature.
    return (
      context.signature === undefined ||
      (context.blob !== undefined && key.verify(context.blob, context.signature, context.hashAlgo))
    );
  }

  const { port } = listener;
  return {
    ...control,
    port,
    url: `ssh://git@127.0.0.1:${port}/x.git`,
    knownHost: () => `[127.0.0.1]:${port} ${hostKey.public.split(" ").slice(0, 2).join(" ")}\n`,
    allow: (publicKey) => void (allowed = publicKey),
    changeHostKey: async () => {
      await listener.close();
      hostKey = createSshKey();
      listener = await startSsh(port);
    },
    close: () => listener.close(),
  };
}

export type HttpsGitServer = GitServer & {
  /** The certificate authority that a client has to trust. */
  caFile: string;
  /** Sets the `Authorization` header that requests must have. Undefined allows all requests. */
  allow(authorization: string | undefined): void;
  /** Sets a handler that answers all requests instead of Git. Undefined removes it. */
  answer(next: ((request: IncomingMessage, response: ServerResponse) => void) | undefined): void;
  /** The `Authorization` headers received so far, oldest first. */
  authorizations(): (string | undefined)[];
};

/** `https://`: git's own http-backend behind node's TLS. */
export async function createHttpsGitServer(
  bare: string,
  identity?: { key: string; cert: string },
): Promise<HttpsGitServer> {
  const control = createControl(bare);
  const folder = await mkdtemp(join(tmpdir(), "myriarch-https-"));
  const { key, cert, ca } = await makeCertificate();
  const caFile = join(folder, "ca.pem");
  await writeFile(caFile, ca);
  let allowed: string | undefined;
  let instead: ((request: IncomingMessage, response: ServerResponse) => void) | undefined;
  const came: (string | undefined)[] = [];
  const server = createHttps(identity ?? { key, cert }, (request, response) => {
    control.visit();
    came.push(request.headers.authorization);
    if (instead !== undefined) return instead(request, response);
    if (allowed !== undefined && request.headers.authorization !== allowed)
      return void response.writeHead(401, { "www-authenticate": 'Basic realm="git"' }).end();
    return runBackend(bare, request, response, control);
  });
  const { close } = closer(server);
  const port = await listen(server);
  return {
    ...control,
    port,
    url: `https://127.0.0.1:${port}/x.git`,
    caFile,
    allow: (authorization) => void (allowed = authorization),
    answer: (next) => void (instead = next),
    authorizations: () => came,
    close: async () => {
      await close();
      await rm(folder, { recursive: true, force: true });
    },
  };
}

/** Answers one request of Git's HTTP protocol. */
export function runBackend(
  bare: string,
  request: IncomingMessage,
  response: ServerResponse,
  control: Control = createControl(bare),
): void {
  const { pathname, search } = new URL(request.url ?? "/", "https://x");
  const git = spawn("git", [...GIT, "http-backend"], {
    stdio: ["pipe", "pipe", "ignore"],
    env: {
      ...ENV,
      GIT_PROJECT_ROOT: bare,
      GIT_HTTP_EXPORT_ALL: "1",
      PATH_INFO: pathname.replace(/^.*?\.git/, ""),
      QUERY_STRING: search.slice(1),
      REQUEST_METHOD: request.method,
      CONTENT_TYPE: request.headers["content-type"] ?? "",
      HTTP_CONTENT_ENCODING: request.headers["content-encoding"] ?? "",
      GIT_PROTOCOL: String(request.headers["git-protocol"] ?? ""),
    },
  });
  git.stdin.on("error", () => undefined); // git ended first
  request.pipe(git.stdin);
  let head: Buffer | undefined = Buffer.alloc(0);
  let sent = 0;
  const pass = (chunk: Buffer): void => {
    const passed = control.passes(sent, chunk, () => response.destroy());
    sent += chunk.length;
    if (passed !== undefined && passed.length > 0) response.write(passed);
  };
  git.stdout.on("data", (chunk: Buffer) => {
    if (head === undefined) return pass(chunk);
    head = Buffer.concat([head, chunk]);
    const end = head.indexOf("\r\n\r\n");
    if (end === -1) return undefined;
    for (const line of head.toString("latin1", 0, end).split("\r\n")) {
      const [, name = "", value = ""] = /^([^:]+): *(.*)$/.exec(line) ?? [];
      if (name.toLowerCase() === "status") response.statusCode = Number.parseInt(value, 10);
      else response.setHeader(name, value);
    }
    const rest = head.subarray(end + 4);
    head = undefined;
    return rest.length > 0 ? pass(rest) : undefined;
  });
  git.once("close", () => response.end());
  response.on("close", () => git.kill("SIGKILL"));
}

/** A certificate for 127.0.0.1, and its authority. */
async function makeCertificate(): Promise<Issued & { ca: string }> {
  const { ca, issue } = await createTestAuthority();
  return { ...(await issue({ commonName: "127.0.0.1", ip: ["127.0.0.1"] })), ca };
}
