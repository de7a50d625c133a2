/** One test's release of the chart, with the guide's fleet and policy under the same name. */
import { setTimeout as delay } from "node:timers/promises";
import type { TestContext } from "vitest";
import { isFinalState } from "../../../src/domain/rollout/phases.ts";
import { kubectl } from "../../containers/support/cluster.ts";
import { fleetFile } from "../../containers/support/guide.ts";
import type { Pod } from "../../containers/support/pod-spec.ts";
import { run, until } from "../../containers/support/shell.ts";
import type { Agent } from "../../containers/support/site.ts";
import { deliver } from "../../containers/support/traffic.ts";
import type { Rollout, Target } from "../../host/support/fleet.ts";
import { FIRST } from "../../host/support/releases.ts";
import { eventually } from "../../support/eventually.ts";
import { startSenders, type Kind, type Senders } from "./senders.ts";
import type { World } from "./world.ts";

/** The gate may wait five minutes for traffic at each pod. */
const ROLLOUT_MS = 1_000_000;

type Edits = Record<string, unknown>;
/** Waits for a state of a rollout: by default, for its end or its pause. */
export type Progress = (isReached?: (rollout: Rollout) => boolean) => Promise<Rollout>;

export const versioned = (target: string): Edits => ({ "Fleet.version": { distribution: "otelcol-contrib", target } });

export class Release {
  readonly name: string;
  private readonly world: World;
  private readonly context: TestContext;

  /** When the test ends, the release is uninstalled, and none of its containers may have failed. */
  constructor(world: World, context: TestContext, name: string) {
    this.world = world;
    this.context = context;
    this.name = name;
    context.onTestFinished(async () => {
      if (context.task.result?.state === "fail") console.error(await world.describe(name));
      await world.site.sh(`helm -n otel uninstall ${name} --ignore-not-found`);
      await this.kubectl(`wait --for=delete pods -l app.kubernetes.io/instance=${name} --timeout=7m`);
      context.expect(world.faults(name)).toEqual([]);
    }, 600_000);
  }

  kubectl(line: string): Promise<string> {
    return kubectl(`-n otel ${line}`);
  }

  commit(edits?: Edits): Promise<void> {
    return this.world.site.commit(fleetFile(this.name, edits));
  }

  install(flags?: string, as?: "gateway" | "agent"): Promise<string> {
    return this.world.install(this.name, flags, as);
  }

  ready(count: number): Promise<[Pod, ...Pod[]]> {
    return this.world.ready(this.name, count);
  }

  /** Deletes the pods, and waits until they are gone. */
  remove(...pods: Pod[]): Promise<string> {
    return this.kubectl(`delete pod ${pods.map(({ metadata }) => metadata.name).join(" ")}`);
  }

  /** Sends a record to this pod, and returns the body of the export that brings it to the backend. */
  exportOf(pod: Pod): Promise<string> {
    return deliver(this.world.site, pod.status.podIP);
  }

  exec({ metadata }: Pod, script: string): Promise<string> {
    return run(["kubectl", "-n", "otel", "exec", metadata.name, "-c", "collector", "--", "sh", "-c", script]);
  }

  /** Asks the pod's running collector binary for its version, without relying on the server. */
  runningVersion(pod: Pod): Promise<string> {
    return this.exec(
      pod,
      "for exe in /proc/[0-9]*/exe; do case $(readlink $exe) in */otelcol-contrib) exec $exe --version;; esac; done",
    );
  }

  async uids(): Promise<string[]> {
    return (await this.world.site.agents(this.name)).map(({ uid, hostName }) => `${hostName} ${uid}`).toSorted();
  }

  /** Waits until this many collectors are connected with their updaters, and none is being updated. */
  settled(count: number, version = FIRST): Promise<Agent[]> {
    const isSettled = (it: Agent): boolean =>
      it.link.updaterConnected === true &&
      [null, "pending"].includes(it.phase) &&
      it.offered === null &&
      it.version === version;
    return until(`${count} hosts of ${this.name} have settled on ${version}`, async () => {
      const agents = await this.world.site.agents(this.name);
      const all = agents.filter(({ kind, connected }) => kind === "collector" && connected);
      return all.length === count && all.every(isSettled) && all;
    });
  }

  /** Sends to the release's Service until the senders are stopped or the test ends. */
  async send(...kinds: Kind[]): Promise<Senders> {
    const senders = await startSenders(this.world, this.name, kinds);
    this.context.onTestFinished(() => senders.abort());
    return senders;
  }

  /** Waits until the pods have settled, and the gate has traffic to compare with. */
  async haveBaseline(count: number, version = FIRST): Promise<void> {
    const collectors = await this.settled(count, version);
    const since = Date.now() + 40_000;
    for (const { uid, hostName } of collectors)
      await until(`${hostName} has reported its traffic`, async () => {
        const flow = await this.world.site.api<{ state: string; reportedAt: string }>(`/agents/${uid}/flow`);
        return flow.state === "reporting" && Date.parse(flow.reportedAt) > since;
      });
  }

  async startRollout(edits: Edits): Promise<Progress> {
    const [{ site }, { name }] = [this.world, this];
    const newest = async (): Promise<number> =>
      Math.max(0, ...(await site.api<{ items: Rollout[] }>(`/rollouts?fleet=${name}`)).items.map(({ n }) => n));
    const n = (await newest()) + 1;
    await this.commit(edits);
    await until(`rollout ${name}/${n} exists`, async () => (await newest()) >= n);
    this.context.onTestFinished(async ({ task }) => {
      if (task.result?.state === "fail") console.error(await site.sh(`myrctl describe rollout ${name}/${n}`));
    }, 600_000);
    return (isReached = () => false) => {
      const probe = async (): Promise<Rollout | false> => {
        const now = await site.api<Rollout>(`/rollouts/${name}/${n}`);
        return (isReached(now) || isFinalState(now.state) || (now.state === "paused" && now.inFlight === 0)) && now;
      };
      return eventually(`rollout ${name}/${n} makes progress`, probe, ROLLOUT_MS, { pause: () => delay(500) });
    };
  }

  /** The signals for whose loss the gate has reverted pods. */
  async lostSignals({ n }: Rollout): Promise<(string | null | undefined)[]> {
    const { items } = await this.world.site.api<{ items: Target[] }>(`/rollouts/${this.name}/${n}/targets`);
    return items.flatMap(({ dataFlow }) =>
      dataFlow?.state === "regressed" ? [dataFlow.findings?.[0]?.site.signal] : [],
    );
  }

  async rollOut(edits: Edits): Promise<Rollout> {
    return (await this.startRollout(edits))();
  }
}
