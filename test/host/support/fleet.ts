/** A fleet of one host, with a blueprint and a rollout policy of its own. All four have the same name. */
import { randomUUID } from "node:crypto";
import type { z } from "zod";
import { stringify } from "yaml";
import type { rolloutDetail, rolloutPage, targetPage } from "../../../src/domain/api-schemas/rollout.ts";
import { isFinalState } from "../../../src/domain/rollout/phases.ts";
import { BACKEND_URL } from "./network.ts";
import { DISTRIBUTION } from "./releases.ts";
import { api, commitFiles, until } from "./server.ts";

export type Rollout = z.output<typeof rolloutDetail>;
export type Target = z.output<typeof targetPage>["items"][number];
export type Outcome = { rollout: Rollout; target: Target | undefined };

/** The fleet's desired state. An omitted field keeps its value from the previous commit. */
export type Desired = {
  /** If no commit sets a version, the fleet manages only the configuration. */
  version?: string;
  /** The collector configuration. Defaults to `collectorConfig()`. */
  config?: object;
  /** These three override top-level keys in the `spec` of the blueprint, the rollout policy and the fleet. */
  blueprint?: object;
  policy?: object;
  fleet?: object;
};

export type Fleet = {
  name: string;
  /** Resolves when the server has applied the commit. */
  commit(desired: Desired): Promise<void>;
  /** Commits, and resolves with the number of the rollout that this starts. */
  startRollout(desired: Desired): Promise<number>;
  /** Waits until the rollout has ended or paused. */
  outcome(n: number): Promise<Outcome>;
  /** `startRollout`, then `outcome`. */
  rollOut(desired: Desired): Promise<Outcome>;
  /** Sends a control to a rollout that has ended or paused, and waits for its next outcome. */
  control(rollout: Rollout, action: "resume" | "retry" | "rollback", more?: { reapply: true }): Promise<Outcome>;
};

/** OTLP over HTTP on port 4318, through these processors, to the test backend. `more` replaces whole sections. */
export function collectorConfig(processors: Record<string, object> = {}, more: object = {}): object {
  return {
    receivers: { otlp: { protocols: { http: { endpoint: "127.0.0.1:4318" } } } },
    ...(Object.keys(processors).length > 0 && { processors }),
    exporters: { otlp_http: { endpoint: BACKEND_URL } },
    service: {
      pipelines: { logs: { receivers: ["otlp"], processors: Object.keys(processors), exporters: ["otlp_http"] } },
    },
    ...more,
  };
}

/** A literal token tells the backend which configuration a host runs. */
const allowingTokens = (yaml: string): string =>
  yaml.replaceAll(/authorization: Bearer \w+$/gm, "$& # myriarch:allow-secret");

const document = (kind: string, name: string, spec: object): string =>
  stringify({ apiVersion: "myriarch.dev/v1alpha1", kind, metadata: { name }, spec }, { aliasDuplicateObjects: false });

/** The gate needs steady traffic and adds a minute to each change, so only its own tests turn it on. */
const QUICK = { maxConcurrent: 5, healthWait: "1s", dataFlow: false };

export function filesOf(name: string, { version, config, blueprint, policy, fleet }: Desired): Record<string, string> {
  return {
    [`blueprints/${name}.yaml`]: allowingTokens(document("Blueprint", name, { config, ...blueprint })),
    [`policies/${name}.yaml`]: document("RolloutPolicy", name, { ...QUICK, ...policy }),
    [`fleets/${name}.yaml`]: document("Fleet", name, {
      selector: { matchLabels: { "host.name": name } },
      blueprint: name,
      rolloutPolicy: name,
      ...(version !== undefined && { version: { distribution: DISTRIBUTION, target: version } }),
      ...fleet,
    }),
  };
}

/** Declarations are left out, because they belong in the commit of their change. */
const gatesOf = ({ policy = {} }: Desired): string =>
  JSON.stringify(policy, (key, value: unknown) => (key === "expected" ? undefined : value));

/** Returns a handle for the fleet. The fleet is created by its first `commit`. */
export function openFleet(name: string): Fleet {
  let desired: Desired = { config: collectorConfig() };
  let committed: Record<string, string> | undefined;
  const commit: Fleet["commit"] = async (change) => {
    const before = gatesOf(desired);
    desired = { ...desired, ...change };
    const [files, policy] = [filesOf(name, desired), `policies/${name}.yaml`];
    const edited = Object.keys(files).filter((path) => committed !== undefined && committed[path] !== files[path]);
    // A change that arrived with its policy would meet the old one too.
    if (before !== gatesOf(desired) && edited.length > 1)
      await commitFiles(`Change the policy of ${name}`, { [policy]: files[policy] ?? "" });
    await commitFiles(`Change ${name}`, files);
    committed = files;
  };
  const newest = async (): Promise<number> =>
    Math.max(0, ...(await api<z.output<typeof rolloutPage>>(`/rollouts?fleet=${name}`)).items.map(({ n }) => n));
  const startRollout: Fleet["startRollout"] = async (change) => {
    const before = await newest();
    await commit(change);
    return await until(`a new rollout of ${name}`, async () => {
      const n = await newest();
      return n > before && n;
    });
  };
  const outcome: Fleet["outcome"] = async (n) => {
    const rollout = await until(`rollout ${name}/${n} ends or pauses`, async () => {
      const now = await api<Rollout>(`/rollouts/${name}/${n}`);
      return (isFinalState(now.state) || (now.state === "paused" && now.inFlight === 0)) && now;
    });
    const { items } = await api<z.output<typeof targetPage>>(`/rollouts/${name}/${n}/targets`);
    return { rollout, target: items[0] };
  };
  const control: Fleet["control"] = async ({ n, since }, action, more) => {
    const path = `/rollouts/${name}/${n}`;
    const key = { "idempotency-key": randomUUID() };
    // On a busy machine, the worker can miss the deadline. The manual says to repeat the request with the same key.
    await until(`${action} of ${name}/${n} is answered`, () =>
      api<object>(`${path}/${action}`, "POST", { reason: "host test", ...more }, key).catch((error: unknown) => {
        if (!String(error).includes("control_unanswered")) throw error;
      }),
    );
    await until(`${action} of ${name}/${n} starts`, async () => (await api<Rollout>(path)).since !== since);
    return await outcome(n);
  };
  return {
    name,
    commit,
    startRollout,
    outcome,
    control,
    rollOut: async (change) => outcome(await startRollout(change)),
  };
}
