/** Closes agent connections when the server shuts down. */
import { setTimeout as delay } from "node:timers/promises";
import { planDisconnects } from "../../../domain/agents/plan-disconnects.ts";
import { CLOSE, type Connection } from "./connection.ts";
import { WebSocketConnection } from "./websocket-connection.ts";

const CLOSE_MS = 5_000;
const sayGoodbye = (connection: Connection): void => connection.close(CLOSE.goingAway, "the server is shutting down");

/**
 * Closes the WebSockets one after the other; resolves when the last one is told, so that no goodbye comes after the last
 * rows were written. Agents that poll are spread by their own clocks.
 */
export async function spreadDisconnects(connections: ReadonlySet<Connection>, acceptPerSecond: number): Promise<void> {
  const sockets = Array.from(connections).filter((it) => it instanceof WebSocketConnection);
  const moments = planDisconnects(sockets.length, acceptPerSecond, Math.random);
  await Promise.all(sockets.map((socket, i) => delay(moments[i]).then(() => sayGoodbye(socket))));
}

/** Says goodbye to all that are left; whoever has not answered within the bound is cut. */
export async function closeAll(connections: ReadonlySet<Connection>): Promise<void> {
  const all = Array.from(connections);
  for (const connection of all) sayGoodbye(connection);
  const cut = setTimeout(() => {
    for (const connection of all) connection.cut();
  }, CLOSE_MS);
  await Promise.all(all.filter((it) => it instanceof WebSocketConnection).map((it) => it.whenGone()));
  clearTimeout(cut);
}
