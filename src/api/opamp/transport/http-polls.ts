/**
 * Groups polling requests into connections and handles each agent's requests in order. A request that cannot continue
 * its agent's connection (a new process, a clone) gets a new one, and the identity rules treat it like a second
 * socket.
 */
import type { AgentToServer, ServerToAgent } from "../../../protocol/messages.ts";
import type { Admission, AuthenticatedClient, Refusal } from "../admission/admission.ts";
import type { Connection } from "./connection.ts";
import type { Credential } from "../admission/credentials.ts";
import type { Delivery } from "../outbound/deliver-offers.ts";
import { HttpConnection } from "./http-connection.ts";
import type { Receive } from "../ingest/receive.ts";
import type { Registry } from "../ingest/registry.ts";

export type Polls = {
  /** Handles one message and returns the response. Rejects when the agent could not be read from the database. */
  converse: (client: AuthenticatedClient, message: AgentToServer, data: Buffer) => Promise<ServerToAgent | Refusal>;
};
type Deps = {
  admission: Admission;
  registry: Registry;
  receive: Receive;
  delivery: Pick<Delivery, "wake">;
  /** The connections of both transports. */
  connections: Set<Connection>;
};

/** Queued requests per agent. A client has only one in flight, but repeats it after a timeout. */
const MAX_WAITING = 4;
/** How long a response waits for the agent's offers. Later ones go into the next response. */
const OFFER_MS = 2_000;

export function createPolls(deps: Deps): Polls {
  const queues = new Map<string, { last: Promise<unknown>; waiting: number }>();
  return {
    async converse(client, message, data) {
      const queue = queues.get(message.instanceUid) ?? { last: Promise.resolve(), waiting: 0 };
      if (queue.waiting >= MAX_WAITING) return { status: 429, code: "rate_limited", retryAfterS: MAX_WAITING };
      queues.set(message.instanceUid, queue);
      queue.waiting++;
      const turn = queue.last.then(() => answer(client, message, data, deps));
      queue.last = turn.catch(() => undefined);
      try {
        return await turn;
      } finally {
        if (--queue.waiting === 0) queues.delete(message.instanceUid);
      }
    },
  };
}

async function answer(
  client: AuthenticatedClient,
  message: AgentToServer,
  data: Buffer,
  deps: Deps,
): Promise<ServerToAgent | Refusal> {
  const uid = message.instanceUid;
  const known = ongoing(client.credential, message, deps.registry);
  if (known === undefined) {
    const full = deps.admission.place();
    if (full !== undefined) return full;
  }
  const connection = known ?? begin(client, deps);
  connection.beginAnswer();
  try {
    await deps.receive.message(connection, message, data);
    if (known === undefined || connection.due) await Promise.race([deps.delivery.wake(uid), after(OFFER_MS)]);
    return connection.take(uid);
  } finally {
    // The agent disconnected or switched to another UID.
    if (connection.agent?.uid !== uid) connection.close(0, "the polling session ended");
  }
}

const after = (ms: number): Promise<void> =>
  new Promise((resolve) => {
    setTimeout(resolve, ms).unref();
  });

/** Finds the connection that this message continues: in sequence, after a lost message, or as a retry. */
function ongoing(credential: Credential, message: AgentToServer, registry: Registry): HttpConnection | undefined {
  const agent = registry.get(message.instanceUid);
  const connection = agent?.connection;
  if (!(connection instanceof HttpConnection) || !connection.open) return undefined;
  if (connection.credential.name !== credential.name || connection.refusedUid !== undefined) return undefined;
  if (connection.credential.own?.id !== credential.own?.id) return undefined;
  const isNew = message.agentDescription !== undefined && message.sequenceNum <= 1n;
  return !isNew && (agent?.lastSequence ?? 0n) <= message.sequenceNum ? connection : undefined;
}

function begin(client: AuthenticatedClient, { connections, receive }: Deps): HttpConnection {
  const connection = new HttpConnection(client, performance.now(), (ended, reason) => {
    connections.delete(ended);
    receive.closed(ended, reason);
  });
  connections.add(connection);
  return connection;
}
