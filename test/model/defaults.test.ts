/** A fleet is protected without any setting. */
import { readFileSync } from "node:fs";
import { describe, expect, test } from "vitest";
import { parseAllDocuments } from "yaml";
import { describeWaveFlow } from "../../src/domain/data-flow/gate/wave-flow.ts";
import { useDatabase, type Database } from "./support/database.ts";
import { helpersOf, must } from "./support/examples.ts";
import { LOSSY_BATCH, type Policy } from "./support/repository.ts";
import { readViews } from "./support/views.ts";
import { World } from "./support/world.ts";

let database: Database;
let world: World;
useDatabase((it) => (database = it));
const { count } = helpersOf(() => world);

const [, example = ""] =
  /```yaml\n(.*?)```/s.exec(readFileSync(new URL("../../README.md", import.meta.url), "utf8")) ?? [];
const canary = { name: "canary", upTo: 1, bake: "15m" } as const;
const DEFAULTS = { maxConcurrent: "10%", healthWait: "2m", tolerates: "10%", dataFlow: {} } as const;
const BUILT_IN: Policy = { ...DEFAULTS, waves: [canary], written: null };
const README: Policy = {
  ...DEFAULTS,
  waves: [canary, { name: "half", upTo: "50%", approval: "required" }],
  written: parseAllDocuments(example)[1]?.toJS().spec,
};

async function start(policy: Policy, { hasFlow = true, isIdle = false } = {}): Promise<void> {
  world = await World.create(database, { hosts: 3, hasFlow });
  for (const host of world.hosts) host.isIdle = isIdle;
  await world.commit({ policy });
  await pass(30);
}

async function pass(minutes: number): Promise<void> {
  for (let minute = 0; minute < minutes; minute += 2) await world.wait(2);
}

test.each([
  ["the built-in policy", BUILT_IN],
  ["the README's policy", README],
])(
  "under %s, a change that drops everything is reverted on the canary, and reaches no other host",
  async (_, policy) => {
    await start(policy);
    await world.commit({ batch: LOSSY_BATCH });
    await pass(30);
    expect(world.receipts.filter(({ config }) => config?.batch === LOSSY_BATCH)).toHaveLength(1);
    expect([count({ batch: 100 }), world.newest?.state]).toEqual([3, "paused"]);
  },
);

describe("under the built-in policy", () => {
  test.each([
    ["traffic", {}, "1 passed"],
    ["no traffic", { isIdle: true }, "1 unchecked"],
    ["no metrics", { hasFlow: false }, "1 unchecked"],
  ])("a canary with %s bakes, and then the other hosts follow", async (_, hosts, shown) => {
    await start(BUILT_IN, hosts);
    await world.commit({ batch: 102 });
    await pass(14);
    expect([count({ batch: 102 }), world.newest?.state]).toEqual([1, "baking"]);
    const { api } = await readViews(database.pool, must(world.newest), new Date(world.clock.ms()));
    expect(describeWaveFlow(must(api.waves[0]?.dataFlow))[0]).toBe(shown);
    await pass(16);
    expect([count({ batch: 102 }), world.newest?.state]).toEqual([3, "succeeded"]);
  });
});
