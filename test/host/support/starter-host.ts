/** A host with the starter's blueprint, and the harmless changes that restart its collector. */
import { readFileSync } from "node:fs";
import { parse } from "yaml";
import { enrolledHost, type EnrolledOptions } from "./enrolled-host.ts";
import type { Desired, Outcome, Rollout } from "./fleet.ts";
import type { Host, HostOwner } from "./host.ts";
import { NUMBERED_LOG } from "./numbered-records.ts";
import { NEXT_WITH_FILES, WITH_FILES } from "./releases.ts";
import { until } from "./server.ts";

const STARTER = new URL("../../../examples/starter/blueprints/base.yaml", import.meta.url);

export const CHANGES = ["configuration change", "upgrade", "rollback"] as const;
/** The changes must run in the order of `CHANGES`, which can be repeated. */
export type StarterHost = {
  host: Host;
  changes: Record<(typeof CHANGES)[number], () => Promise<unknown>>;
  /** Rolls out another folder for the queues, and confirms that the old ones are abandoned. `rollback` may follow. */
  moveQueues: () => Promise<void>;
  /** Rolls out queues that fill within seconds. */
  shrinkQueues: () => Promise<void>;
  /** Commits a configuration change that is held. `succeeds` waits until it ends without a control. */
  holdChange: () => Promise<{ rollout: Rollout; succeeds: () => Promise<void> }>;
};

const BACKEND = {
  up: "systemctl kill --signal=CONT test-backend.service || true; systemctl start test-backend.socket",
  down: "systemctl stop test-backend.socket test-backend.service",
  silent: "systemctl kill --signal=STOP test-backend.service",
};
/** `down` refuses connections. `silent` accepts them, and never answers. */
export type BackendState = keyof typeof BACKEND;
export const setBackend = (host: Host, state: BackendState): Promise<string> => host.run(BACKEND[state]);

function ended({ rollout, target }: Outcome, state: Rollout["state"]): Rollout {
  if (rollout.state === state) return rollout;
  throw new Error(`rollout ${rollout.n} is ${rollout.state}: ${JSON.stringify([rollout.holds, target])}`);
}

const specOf = (text: string): object => (parse(text) as { spec: object }).spec;

export async function starterHost(owner: HostOwner, name: string, options?: EnrolledOptions): Promise<StarterHost> {
  const starter = readFileSync(STARTER, "utf8");
  let seconds = 30;
  const nextConfig = (): Desired => ({
    version: WITH_FILES,
    fleet: { parameters: { logFiles: [NUMBERED_LOG], interval: `${seconds++}s` } },
  });
  const { host, fleet } = await enrolledHost(owner, name, {
    // As enrolled. The time includes the old collector's stop, which a silent backend extends to about 3 s.
    supervisorSettings: { "agent.config_apply_timeout": "5s" },
    ...options,
    ...nextConfig(),
    blueprint: specOf(starter),
    prepare: async (fresh) => {
      await fresh.run("echo OTLP_TOKEN=any >>/etc/opampsupervisor/opampsupervisor.conf");
      await options?.prepare?.(fresh);
    },
  });
  let last: Rollout;
  const rollOut = async (desired: Desired): Promise<void> => {
    const outcome = await fleet.rollOut(desired);
    // A change that was rolled back starts paused.
    const isRepeated = "earlier_stop" in outcome.rollout.holds;
    last = ended(isRepeated ? await fleet.control(outcome.rollout, "resume", { reapply: true }) : outcome, "succeeded");
  };
  return {
    host,
    moveQueues: async () => {
      const blueprint = specOf(starter.replace("opampsupervisor/storage", "opampsupervisor/moved"));
      const held = ended(await fleet.rollOut({ ...nextConfig(), blueprint }), "paused");
      last = ended(await fleet.control(held, "resume"), "succeeded");
    },
    shrinkQueues: () => rollOut({ blueprint: specOf(starter.replace(/queue_size: \d+/, "queue_size: 20000")) }),
    holdChange: async () => {
      const { rollout } = await fleet.rollOut(nextConfig());
      const hasEnded = async () => {
        last = (await fleet.outcome(rollout.n)).rollout;
        return last.state === "succeeded";
      };
      return { rollout, succeeds: async () => void (await until("the held rollout succeeds", hasEnded)) };
    },
    changes: {
      "configuration change": () => rollOut(nextConfig()),
      upgrade: () => rollOut({ version: NEXT_WITH_FILES }),
      rollback: async () => ended(await fleet.control(last, "rollback"), "rolled_back"),
    },
  };
}
