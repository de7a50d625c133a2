/** Connects both transports to the shared message handling, liveness tracking and logging. */
import type { Logger } from "pino";
import { isFailure } from "../../../domain/errors.ts";
import type { Connection } from "./connection.ts";
import { createDeferredWrites } from "./deferred-writes.ts";
import { createPolls } from "./http-polls.ts";
import { createHttpTransport } from "./http-transport.ts";
import type { Liveness } from "../ingest/liveness.ts";
import type { Receive } from "../ingest/receive.ts";
import { whoOf, type Refused } from "../admission/refusal-log.ts";
import type { Intake } from "./intake.ts";
import { createUpgrader, type WebSocketEvents } from "./websocket-connection.ts";

type Listening = {
  connections: Set<Connection>;
  intake: Intake;
  receive: Receive;
  liveness: Liveness;
  onRefused: (refused: Refused) => void;
  log: Pick<Logger, "info">;
};

const CLOSE_MS = 10_000;

/** Upgrades sockets, and passes on what their WebSockets report. */
export function createWebSockets({ connections, intake, receive, liveness, onRefused, log }: Listening) {
  const events: WebSocketEvents = {
    endOfTurn: createDeferredWrites(),
    intake,
    onFrame: (connection, data, isBinary) => receive.frame(connection, data, isBinary),
    onPong: (connection) => liveness.alive(connection),
    onFault(connection, { isTooLarge, message }) {
      const refused = isTooLarge ? "payload_too_large" : "malformed_message";
      onRefused({ code: refused, ...whoOf(connection), because: message });
    },
    onFailed: (connection, { message }) =>
      log.info({ ...whoOf(connection), error: message }, "OpAMP connection failed"),
    onSlowReader: (connection) => onRefused({ code: "reader_too_slow", ...whoOf(connection) }),
    onClosed(connection, code) {
      connections.delete(connection);
      receive.closed(connection, `closed with ${code}`);
    },
  };
  return createUpgrader(events, CLOSE_MS);
}

type HttpParts = Parameters<typeof createPolls>[0];

export const createHttp = (
  parts: HttpParts,
  onRefused: (refused: Refused) => void,
  onError: (error: unknown) => void,
): ReturnType<typeof createHttpTransport> =>
  createHttpTransport({
    admission: parts.admission,
    polls: createPolls(parts),
    chance: Math.random,
    onError,
    onRefused(refused, { address, credential, agent }) {
      const because = isFailure(refused) ? { because: refused.message } : {};
      onRefused({ code: refused.code, address, agent, credential: credential?.title, ...because });
    },
  });
