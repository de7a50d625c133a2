/** Delays each server message that restarts the collector until the container has drained and the fallback is set. */
import { isDeepStrictEqual } from "node:util";
import { decodeServerToAgent } from "../../protocol/codec.ts";
import type { AgentRemoteConfig } from "../../protocol/messages.ts";
import type { Fallback } from "./fallback.ts";
import type { Readiness } from "./readiness.ts";
import type { Delivery } from "./relay.ts";

export type RestartWaitDeps = {
  drain: Readiness["drain"];
  fallback: Fallback | undefined;
  /** Merges a remote configuration with the local files. The supervisor restarts the collector if the result differs. */
  compose: (remote: AgentRemoteConfig) => Promise<unknown>;
  signal: AbortSignal;
};

export class RestartWait {
  private readonly deps: RestartWaitDeps;
  private running: unknown;

  constructor(deps: RestartWaitDeps) {
    this.deps = deps;
  }

  /** Call before the supervisor starts, with the configuration that it has saved. */
  async prepare(saved: AgentRemoteConfig | undefined): Promise<void> {
    (await this.stage(saved)).commit();
  }

  async deliver({ frame, isOpen, send }: Delivery): Promise<void> {
    const { drain, fallback, signal } = this.deps;
    const { remoteConfig, command, agentIdentification } = decodeServerToAgent(frame);
    const alwaysRestarts = command !== undefined || agentIdentification !== undefined;
    if (remoteConfig === undefined && !alwaysRestarts) return send();
    await fallback?.settled;
    // The server repeats an unanswered offer on the next connection.
    const isWanted = (): boolean => isOpen() && !signal.aborted;
    if (!isWanted()) return;
    const staged = remoteConfig && (await this.stage(remoteConfig));
    const pass = (): void => {
      if (!isWanted()) return;
      staged?.commit();
      send();
    };
    if (alwaysRestarts || staged?.differs === true) await drain(pass);
    else pass();
  }

  private async stage(remote: AgentRemoteConfig | undefined): Promise<{ differs: boolean; commit: () => void }> {
    const { fallback, compose } = this.deps;
    const layer = (await fallback?.layerFor(remote)) ?? "";
    const next = { layer, composed: remote && (await compose(remote)) };
    return {
      differs: !isDeepStrictEqual(next, this.running),
      commit: () => {
        fallback?.write(layer);
        this.running = next;
      },
    };
  }
}
