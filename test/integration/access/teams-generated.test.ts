/** Generated sequences of one team's commits, rule changes and rollbacks, beside the other team's commits. */
import fc from "fast-check";
import { expect, test } from "vitest";
import { myrctl } from "../../support/myrctl.ts";
import { PATIENCE_MS } from "../../support/page-steps.ts";
import {
  allowForShop,
  ana,
  bo,
  finish,
  pay,
  push,
  site,
  TAKER,
  useTwoTeams,
  web,
} from "../../support/worlds/two-teams.ts";

useTwoTeams();

const [TAKER_FILE = ""] = Object.keys(TAKER);
const TYPO_FILE = "teams/shop/typo.yaml";
const written = new Set<string>();
let [last, rollbacks] = ["", 0];

async function commit(files: Record<string, string | null>, step: number): Promise<void> {
  for (const [path, text] of Object.entries(files)) written[text === null ? "delete" : "add"](path);
  last = await push({ ...web(`s${step}.shop.example.com:4317`), ...files });
  await myrctl(["wait", "--commit", last, "--timeout", "5s"], ana);
}
async function rollBack(...what: string[]): Promise<void> {
  const { code, out } = await myrctl(["rollback", ...what, "--reason", "generated"], ana);
  // A rollback that leaves hosts behind has started too, although it exits with 1.
  rollbacks += Number(code === 0 || /Cannot return|some hosts keep the change/.test(out));
}
const ACTIONS: Record<string, (step: number) => Promise<void>> = {
  repair: (step) =>
    commit(Object.fromEntries([TAKER_FILE, TYPO_FILE].flatMap((it) => (written.has(it) ? [[it, null]] : []))), step),
  "invalid file": (step) => commit({ [TYPO_FILE]: "kind: [" }, step),
  "take hosts": (step) => commit(TAKER, step),
  "roll back the fleet": () => rollBack("web"),
  "roll back the commit": () => rollBack("--commit", last),
  "strike destinations": (step) => allowForShop([`s${step + 1}.shop.example.com`]),
  "allow destinations": () => allowForShop(["*.shop.example.com"]),
};

async function stateOfPayments(): Promise<unknown[]> {
  const { rows } = await site.db.pool.query(
    `select host_name, w.fleet, remote_config_hash, config_hash, (select count(*) from attempts where host = uid) as attempts
       from agents join wanted w on w.host = uid where host_name not like 'shop%' order by 1`,
  );
  return rows;
}

test(
  "nothing that team shop does changes the hosts of team payments, or delays its commits",
  { timeout: PATIENCE_MS },
  async () => {
    const names = Object.keys(ACTIONS);
    const rounds = fc.sample(fc.shuffledSubarray(names, { minLength: names.length }), { seed: 64, numRuns: 2 });
    await finish(bo, await push(pay("start.example.org:1")));
    for (const [step, name] of ["repair", ...rounds.flat()].entries()) {
      const before = await stateOfPayments();
      await ACTIONS[name]?.(step);
      expect(await stateOfPayments(), name).toEqual(before);
      expect(await finish(bo, await push(pay(`p${step}.example.org:1`))), name).toMatchObject({
        state: "rolled_out",
        fleets: [{ fleet: "pay-db", hosts: { updated: 4 } }],
        hiddenFleets: 0,
      });
    }
    const { rowCount: returned } = await site.db.pool.query(
      "select from attempts where fleet = 'web' and direction = 'back' and phase = 'succeeded'",
    );
    expect(Math.min(rollbacks, returned ?? 0)).toBeGreaterThan(0);
  },
);
