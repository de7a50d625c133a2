/**
 * Maps a connection to an agent. Any message can carry a different UID, and the identity rules decide whether the
 * connection gets that agent, a new UID or no response. An agent has at most one connection: the older one is closed,
 * and other replicas are notified.
 */
import { isDeepStrictEqual } from "node:util";
import { roleOf, type Applicant } from "../../../domain/agents/host-agents.ts";
import {
  evaluateOwnership,
  type Owner,
  type Ownership,
  type DisplacedProcess,
} from "../../../domain/agents/identity.ts";
import { ERRORS } from "../../../domain/errors.ts";
import { AGENT_FLAG, hasBit, SERVER_ERROR, SERVER_FLAG, textAttribute } from "../../../protocol/messages.ts";
import type { AgentDescription, AgentToServer } from "../../../protocol/messages.ts";
import { CLOSE, type Connection, type Agent } from "../transport/connection.ts";
import type { WriteBuffer } from "../ingest/write-buffer.ts";
import type { Registry } from "../ingest/registry.ts";
import type { FindEarlierUid } from "../watched/earlier-uid.ts";
import type { Credentials } from "./credentials.ts";

/** `asked`: the agent requested the new UID, so this is not a refusal. */
export type Renamed = { uid: string; newUid: string; credential: string; because: string; asked: boolean };
/** An agent connected with the successor of its stored credential. */
export type Moved = { uid: string; from: string; to: string };
/** `attached`: this is the agent's first message on this connection. */
export type Admitted = { agent: Agent; attached: boolean };
export type ConnectionIdentity = {
  /**
   * Attaches the message's agent to the connection and calls `speak`, unless the message was already answered or must
   * be ignored. The message is applied synchronously, so a clone that connects at the same time is compared with it.
   */
  admit(connection: Connection, message: AgentToServer, speak: (admitted: Admitted) => void): Promise<void>;
  /** Detaches the agent, unless a newer connection has replaced this one. */
  detach(connection: Connection, agent: Agent, detail: string): void;
  /** Closes the agent's connection here, because it has connected to `replica`. */
  letGo(uid: string, replica: string): void;
  /** The agent was deleted: its connection is closed, and it registers as new if it returns. */
  forget(uid: string): void;
};
type Refusal = "token_closed" | "credential_in_use";
type Deps = {
  registry: Registry;
  fold: WriteBuffer;
  /** The server's capabilities, sent once per connection. */
  capabilities: bigint;
  now: () => Date;
  newUid: () => string;
  findEarlierUid: FindEarlierUid;
  onRenamed: (renamed: Renamed) => void;
  credentials: Pick<Credentials, "isClosed" | "isMember" | "serves">;
  onRefused: (connection: Connection, code: Refusal) => void;
  onMoved: (moved: Moved) => void;
  /** Called when an agent moves here from another replica. */
  onTakenOver: (uid: string) => void;
};

/**
 * How long a displaced agent is expected to reconnect: it does so immediately or never. With a longer time, a
 * restarted process could reach the old one's sequence number and be mistaken for it if its connection broke just
 * then.
 */
const DISPLACED_MS = 60_000;
/** How long a parked connection stays silent. */
const PARKED_MS = 60_000;
const MAX_DISPLACED = 10_000;
const SETTLE_TRIES = 5;
const SETTLE_MS = 150;

type State = Deps & {
  displacedByUid: Map<string, DisplacedProcess & { untilMs: number }>;
  /** The replica that took over each agent. The agent's row may not show that yet. */
  away: Map<string, string>;
};

export function createConnectionIdentity(deps: Deps): ConnectionIdentity {
  const state: State = { ...deps, displacedByUid: new Map(), away: new Map() };
  return {
    async admit(connection, message, speak) {
      if (performance.now() < connection.parkedUntilMs) return;
      const uid = message.instanceUid;
      const known = connection.agent;
      if (hasBit(message.flags, AGENT_FLAG.requestInstanceUid) || connection.refusedUid === uid) {
        return rename(connection, message, "the agent requested a new instance UID", state);
      }
      if (known?.uid === uid && known.connection === connection && !uncheckedOf(connection, message, known))
        return speak({ agent: known, attached: false });
      // Look for an earlier UID before rejecting a closed token, because a restarted host is not a new host.
      const earlier = connection.assignedUid === undefined ? await deps.findEarlierUid(connection, message) : undefined;
      if (earlier !== undefined)
        return "uid" in earlier
          ? assignUid(connection, uid, earlier.uid, SERVER_FLAG.reportFullState, state)
          : void connection.send({ instanceUid: uid, flags: earlier.flags, capabilities: greet(connection, state) });
      const { credential } = connection;
      if (deps.credentials.isClosed(credential) && !(await deps.credentials.isMember(credential, uid)))
        return refuse(connection, uid, "token_closed", state);
      return identify(connection, message, speak, state);
    },
    detach: (connection, agent, detail) => detach(connection, agent, detail, state),
    letGo(uid, replica) {
      if (state.away.size >= MAX_DISPLACED) state.away.clear();
      state.away.set(uid, replica);
      const agent = deps.registry.get(uid);
      if (agent === undefined) return;
      const { connection, record, lastSequence } = agent;
      // The displaced connection may belong to the original agent, which may reconnect here.
      if (connection !== undefined && record !== undefined && lastSequence !== undefined)
        remember(uid, { sequence: lastSequence, startTimeNanos: record.startTimeNanos, returns: 0 }, state);
      leave(agent, CLOSE.replaced, "replaced by a newer connection", state);
    },
    forget(uid) {
      const agent = deps.registry.get(uid);
      if (agent !== undefined) leave(agent, CLOSE.goingAway, "the agent was deleted", state);
    },
  };
}

async function identify(
  connection: Connection,
  message: AgentToServer,
  speak: (admitted: Admitted) => void,
  state: State,
): Promise<void> {
  const { registry, credentials } = state;
  const agent = registry.get(message.instanceUid) ?? (await loadSettled(message.instanceUid, state));
  if (!connection.open) return;
  const isAttached = connection.agent === agent && agent.connection === connection;
  const verdict = isAttached ? undefined : judge(connection, message, agent, state);
  const getsUid = verdict?.do !== "rename" && verdict?.do !== "park";
  const applicant = getsUid ? uncheckedOf(connection, message, agent) : undefined;
  if (applicant !== undefined) {
    if (await credentials.serves(connection.credential, applicant)) {
      connection.served = applicant;
      // Start over, because another connection may have taken the agent meanwhile.
      return identify(connection, message, speak, state);
    }
    if (connection.agent !== undefined) detach(connection, connection.agent, "its credential refused it", state);
    if (agent.connection === undefined && agent.record === undefined) registry.forget(agent);
    return refuse(connection, agent.uid, "credential_in_use", state);
  }
  const admitted = verdict ? follow(connection, message, agent, verdict, state) : { agent, attached: false };
  if (admitted !== undefined) speak(admitted);
}

/**
 * The agent as it now describes itself, if its host credential was not checked for that. An unknown agent without a
 * description is only asked for one.
 */
function uncheckedOf(
  { credential, served }: Connection,
  { agentDescription }: AgentToServer,
  { uid, record }: Agent,
): Applicant | undefined {
  if (credential.own === undefined) return undefined;
  const names = agentDescription === undefined ? record : namesOf(agentDescription);
  const applicant = names && { uid, role: roleOf(names.serviceName), hostName: names.hostName };
  return isDeepStrictEqual(applicant, served) ? undefined : applicant;
}

function namesOf(description: AgentDescription): { serviceName: string; hostName: string } {
  const all = new Map([...description.nonIdentifyingAttributes, ...description.identifyingAttributes]);
  return { serviceName: textAttribute(all, "service.name") ?? "", hostName: textAttribute(all, "host.name") ?? "" };
}

/**
 * Loads the agent from its row. If another replica just took the agent, the row may be up to 250 ms behind. Waiting
 * for it prevents an agent that reconnects early from being compared with its own messages.
 */
async function loadSettled(uid: string, { registry, away }: State): Promise<Agent> {
  const taker = away.get(uid);
  for (let tries = 0; taker !== undefined && tries < SETTLE_TRIES; tries++) {
    const agent = await registry.load(uid);
    if (agent.connectedTo !== undefined || agent.record?.replica === taker || agent.connection !== undefined)
      return agent;
    registry.forget(agent);
    await new Promise((resolve) => {
      setTimeout(resolve, SETTLE_MS);
    });
  }
  away.delete(uid);
  return registry.load(uid);
}

/** The connection stays open, because a supervisor reconnects without a delay after a successful handshake. */
function refuse(connection: Connection, instanceUid: string, code: Refusal, deps: State): void {
  const errorMessage = ERRORS[code].says({ name: connection.credential.title });
  const errorResponse = { type: SERVER_ERROR.badRequest, errorMessage };
  connection.send({ instanceUid, flags: 0n, capabilities: 0n, errorResponse });
  deps.onRefused(connection, code);
}

function judge(connection: Connection, message: AgentToServer, agent: Agent, deps: State): Ownership {
  const { record } = agent;
  const older = agent.connection;
  const held: Owner["held"] = older?.open === true ? "here" : agent.connectedTo === undefined ? "no" : "elsewhere";
  const owner = record && {
    credential: record.credential,
    hostCredential: record.hostCredential ?? undefined,
    hostName: record.hostName,
    sequence: agent.lastSequence,
    startTimeNanos: record.startTimeNanos,
    held,
  };
  const { agentDescription } = message;
  const { own } = connection.credential;
  const claim = {
    own: own && { host: own.host, hadUid: own.claims.includes(agent.uid) },
    credential: connection.credential.name,
    succeeds: connection.credential.succeeds,
    hostName: agentDescription && textAttribute(agentDescription.nonIdentifyingAttributes, "host.name"),
    sequence: message.sequenceNum,
    described: agentDescription !== undefined,
  };
  const previous = deps.displacedByUid.get(agent.uid);
  return evaluateOwnership(
    owner,
    claim,
    previous !== undefined && previous.untilMs > deps.now().getTime() ? previous : undefined,
  );
}

function follow(
  connection: Connection,
  message: AgentToServer,
  agent: Agent,
  verdict: Ownership,
  deps: State,
): Admitted | undefined {
  switch (verdict.do) {
    case "rename":
      rename(connection, message, verdict.because, deps);
      return undefined;
    case "park":
      connection.parkedUntilMs = performance.now() + PARKED_MS;
      return undefined;
    case "rename_holder":
      if (agent.connection !== undefined) renameHolder(agent.connection, agent, verdict.because, deps);
      deps.displacedByUid.delete(agent.uid);
      break;
    case "take":
      remember(agent.uid, verdict.previous, deps);
      // Clear the stored start time until the new agent reports its own. Otherwise a displaced agent
      // that reconnects early would look like a duplicate connection, and be ignored for a minute.
      if (verdict.anew === true && agent.record !== undefined) agent.record.startTimeNanos = 0n;
  }
  if (verdict.moved && agent.record !== undefined) {
    const { name, own } = connection.credential;
    deps.onMoved({ uid: agent.uid, from: agent.record.credential, to: own === undefined ? name : `host:${own.host}` });
    agent.record.credential = name;
    agent.record.hostCredential = own?.host ?? null;
    deps.fold.changed(agent, { identity: true });
  }
  return { agent, attached: attach(connection, agent, deps) };
}

function remember(uid: string, previous: DisplacedProcess | undefined, { displacedByUid, now }: State): void {
  if (previous === undefined) return;
  if (displacedByUid.size >= MAX_DISPLACED) displacedByUid.clear();
  displacedByUid.set(uid, { ...previous, untilMs: now().getTime() + DISPLACED_MS });
}

/** Assigns a new UID and discards the message. The agent resends its full state under the new UID. */
function rename(connection: Connection, { instanceUid, flags }: AgentToServer, because: string, deps: State): void {
  const first = connection.assignedUid === undefined;
  const newUid = connection.assignedUid ?? deps.newUid();
  assignUid(connection, instanceUid, newUid, 0n, deps);
  if (!first) return;
  const asked = hasBit(flags, AGENT_FLAG.requestInstanceUid);
  const { name: credential } = connection.credential;
  deps.onRenamed({ uid: instanceUid, newUid, credential, because, asked });
}

function assignUid(connection: Connection, instanceUid: string, newUid: string, flags: bigint, deps: State): void {
  connection.assignedUid = newUid;
  connection.refusedUid = instanceUid;
  const capabilities = greet(connection, deps);
  connection.send({ instanceUid, flags, capabilities, agentIdentification: { newInstanceUid: newUid } });
}

/** The capabilities for the connection's next answer. */
function greet(connection: Connection, deps: State): bigint {
  const capabilities = connection.greeted ? 0n : deps.capabilities;
  connection.greeted = true;
  return capabilities;
}

/** Gives a new UID to the connection that currently has the agent. That connection stays open. */
function renameHolder(holder: Connection, agent: Agent, because: string, deps: State): void {
  holder.agent = undefined;
  agent.connection = undefined;
  rename(holder, { instanceUid: agent.uid, flags: 0n, sequenceNum: 0n, capabilities: 0n }, because, deps);
}

/** Returns false if the agent was already attached to this connection. */
function attach(connection: Connection, agent: Agent, deps: State): boolean {
  if (connection.agent === agent && agent.connection === connection) return false;
  if (connection.agent !== undefined && connection.agent !== agent)
    detach(connection, connection.agent, "the connection switched to another instance UID", deps);
  const older = agent.connection;
  if (older !== undefined && older !== connection) {
    older.agent = undefined;
    older.close(CLOSE.replaced, "replaced by a newer connection");
  }
  agent.connection = connection;
  agent.askedFull = false;
  connection.agent = agent;
  connection.refusedUid = undefined;
  if (agent.connectedTo !== undefined) deps.onTakenOver(agent.uid);
  agent.connectedTo = undefined;
  deps.fold.happened({ uid: agent.uid, at: deps.now(), event: "connected", detail: connection.address });
  return true;
}

function detach(connection: Connection, agent: Agent, detail: string, deps: State): void {
  connection.agent = undefined;
  if (agent.connection !== connection) return;
  // Another agent may replace this one while it is offline.
  if (connection.served?.uid === agent.uid) connection.served = undefined;
  agent.connection = undefined;
  if (agent.record === undefined) return deps.registry.forget(agent);
  agent.record.connected = false;
  deps.fold.changed(agent);
  deps.fold.happened({ uid: agent.uid, at: deps.now(), event: "disconnected", detail });
}

/** Closes the connection and drops the agent's unwritten state. A reconnect reloads the agent from its row. */
function leave(agent: Agent, code: number, reason: string, deps: State): void {
  const { connection } = agent;
  agent.connection = undefined;
  deps.fold.drop(agent);
  deps.registry.forget(agent);
  if (connection === undefined) return;
  connection.agent = undefined;
  connection.close(code, reason);
}
