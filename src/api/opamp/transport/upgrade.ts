/**
 * Handles WebSocket upgrades at the OpAMP path. It checks the path, credential, handshake and connection rate, in that
 * order, before upgrading. Rejections are plain HTTP responses.
 */
import type { IncomingMessage, Server } from "node:http";
import { STATUS_CODES } from "node:http";
import type { Socket } from "node:net";
import type { Duplex } from "node:stream";
import { BRAND } from "../../../domain/brand.ts";
import type { Admission, AuthenticatedClient, Refusal } from "../admission/admission.ts";
import { checkHandshake } from "./handshake.ts";
import type { Intake } from "./intake.ts";
import type { Upgrade } from "./websocket-connection.ts";

type Deps = {
  admission: Admission;
  intake: Intake;
  /** Completes the handshake. */
  onAdmitted: (upgrade: Upgrade, entrant: AuthenticatedClient) => void;
  onRefused: (refusal: Refusal, address: string) => void;
  onError: (error: unknown) => void;
};

/** Answers upgrades of a server at the OpAMP path; others are left to other listeners. */
export function createUpgradeHandler(deps: Deps): { attach: (server: Server) => void } {
  const enter = async (request: IncomingMessage, socket: Socket, head: Buffer): Promise<void> => {
    await deps.intake.resumed();
    const identified = await deps.admission.identify(request);
    const refuse = (refusal: Refusal): void => {
      refuseUpgrade(socket, refusal);
      deps.onRefused(refusal, identified.address);
    };
    if ("refusal" in identified) return refuse(identified.refusal);
    const invalid = checkHandshake(request);
    if (invalid !== undefined) return refuseUpgrade(socket, invalid);
    const full = deps.admission.place();
    if (full !== undefined) return refuse(full);
    deps.onAdmitted({ request, socket, head }, identified);
  };
  return {
    attach(server) {
      server.on("upgrade", (request, duplex: Duplex, head) => {
        // Node hands over the connection's socket, plain or TLS.
        const socket = duplex as Socket;
        // A peer that went away is not a server error. The close event that follows reports it.
        socket.on("error", () => socket.destroy());
        if (new URL(request.url ?? "/", "http://any").pathname !== BRAND.opampPath) {
          // Node no longer responds to upgrades once a listener exists, so the last listener must.
          if (server.listenerCount("upgrade") === 1) refuseUpgrade(socket, { status: 404 });
          return;
        }
        enter(request, socket, head).catch((error: unknown) => {
          deps.onError(error);
          socket.destroy();
        });
      });
    },
  };
}

type Answer = { status: number; retryAfterS?: number; header?: string };

function refuseUpgrade(socket: Socket, { status, retryAfterS, header = "" }: Answer): void {
  const retry = retryAfterS === undefined ? "" : `Retry-After: ${retryAfterS}\r\n`;
  const bearer = status === 401 ? 'WWW-Authenticate: Bearer realm="opamp"\r\n' : "";
  socket.end(
    `HTTP/1.1 ${status} ${STATUS_CODES[status]}\r\n${bearer}${retry}${header}Connection: close\r\nContent-Length: 0\r\n\r\n`,
  );
}
