/** Outbound work other than offers: component requests, heartbeat settings, commands, drift checks, data flow and diagnostics. */
import type { AgentToServer } from "../../../protocol/messages.ts";
import type { Pool } from "../../../store/database.ts";
import type { Listener } from "../../../store/listen.ts";
import { createComponentRequests } from "./request-components.ts";
import { createDriftChecker } from "../effective-config/check-drift.ts";
import { createFlowExchange } from "../data-flow/flow-exchange.ts";
import { createHeartbeatPush } from "./push-heartbeat.ts";
import type { Registry } from "../ingest/registry.ts";
import type { Agent } from "../transport/connection.ts";
import { createCommands } from "./run-commands.ts";
import type { ConfigCipher } from "../effective-config/encryption.ts";
import { DiagnosticsExchange } from "../diagnostics/diagnostics-exchange.ts";

export type FollowUps = {
  /** Called after a message was applied to the agent's record. */
  reported: (agent: Agent, message: AgentToServer) => void;
  flowFrame: (agent: Agent, frame: Buffer) => void;
  /** Called after the agents' rows were written. */
  written: (agents: readonly Agent[]) => void;
  sweep: () => void;
  /** Starts no new work, and waits for running work. */
  stop: () => Promise<void>;
};
type Deps = {
  pool: Pool;
  listener: Listener;
  registry: Registry;
  seal: ConfigCipher;
  heartbeatIntervalMs: number;
  now: () => Date;
  onError: (error: unknown) => void;
};

export function createFollowUps(deps: Deps): FollowUps {
  const components = createComponentRequests(deps);
  const commands = createCommands(deps);
  const pushHeartbeat = createHeartbeatPush(deps.heartbeatIntervalMs);
  const drift = createDriftChecker(deps);
  const flow = createFlowExchange(deps);
  const diagnostics = new DiagnosticsExchange(deps);
  return {
    reported(agent, message) {
      components.reported(agent, message);
      flow.reported(agent, message);
      diagnostics.reported(agent, message);
    },
    flowFrame(agent, frame) {
      flow.receivedFrame(agent, frame);
      diagnostics.receivedFrame(agent, frame);
    },
    written(agents) {
      components.written(agents);
      commands.written(agents);
      pushHeartbeat(agents);
      flow.written(agents);
      diagnostics.written(agents);
    },
    sweep() {
      components.sweep();
      flow.sweep();
      diagnostics.sweep();
    },
    async stop() {
      await Promise.all([components.stop(), commands.stop(), drift.stop(), flow.stop(), diagnostics.stop()]);
    },
  };
}
