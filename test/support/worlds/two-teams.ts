/** The two teams of docs/operate/teams.md, with fleet roles only, on a real server with simulated hosts. */
import { mkdir, readdir, readFile, rm, writeFile } from "node:fs/promises";
import { dirname, join } from "node:path";
import { simpleGit } from "simple-git";
import { afterAll, beforeAll } from "vitest";
import { parse } from "yaml";
import type { Schemas } from "../../../src/client/client.ts";
import { opampOf } from "../../../src/demo/stage/real-host.ts";
import { editYaml } from "../../../src/demo/stage/repository.ts";
import { startSimulation } from "../../../src/sim/run.ts";
import { parseScenario } from "../../../src/sim/scenario.ts";
import { eventually } from "../eventually.ts";
import { myrctl } from "../myrctl.ts";
import { blockOf } from "../page-commands.ts";
import { CLONE, PATIENCE_MS } from "../page-steps.ts";
import { BASE } from "../team-repository.ts";
import { object } from "../worlds/git-repository.ts";
import { QUICK_POLICY } from "../worlds/rollout-world.ts";
import { prepareInstallation, type SmallInstallation } from "../worlds/small-installation.ts";

const PAGE = "docs/operate/teams.md";
const guide = await readFile(join(CLONE, PAGE), "utf8");
const [CONFIGURATION = "", ...BLOCKS] = Array.from(guide.matchAll(/```yaml\n(.*?)```/gs), ([, text]) => text);
export const CONSENT = BLOCKS[0] ?? "";
export const commandsOf = (words: string): string[][] =>
  blockOf(PAGE, words)
    .trim()
    .split("\n")
    .map((line) => line.replaceAll("'", "").split(" ").slice(1));

export type Files = Record<string, string | null>;
export const fleet = (name: string, labels: string, more = ""): string =>
  object("Fleet", name, `\n  blueprint: base\n  selector: {matchLabels: {${labels}}}\n  ${more}`);
export const web = (endpoint: string): Files => ({
  "teams/shop/web.yaml": fleet("web", "team: shop", `parameters: {endpoint: "${endpoint}"}`),
});
export const pay = (endpoint: string): Files => ({
  "teams/payments/db.yaml": fleet("pay-db", "team: payments", `parameters: {endpoint: "${endpoint}"}`),
});
export const TAKER: Files = {
  "teams/shop/db.yaml": fleet(
    "shop-db",
    "role: db",
    'priority: 9\n  parameters: {endpoint: "db.shop.example.com:4317"}',
  ),
};

const closers: (() => Promise<unknown>)[] = [];
export let site: SmallInstallation;
let servers: { stop(): Promise<unknown> }[];
export let ana: NodeJS.ProcessEnv;
export let bo: NodeJS.ProcessEnv;

async function write(files: Files): Promise<void> {
  for (const [path, text] of Object.entries(files)) {
    const file = join(site.repository.work, path);
    await mkdir(dirname(file), { recursive: true });
    await (text === null ? rm(file) : writeFile(file, text));
  }
}
export const push = (files: Files): Promise<string> => site.repository.commit("change", () => write(files));
export const json = async <T>(env: NodeJS.ProcessEnv, ...argv: string[]): Promise<T> =>
  JSON.parse((await myrctl([...argv, "--json"], env)).out);
export const finish = (env: NodeJS.ProcessEnv, commit: string) =>
  json<Schemas["CommitStatus"]>(env, "wait", "--commit", commit, "--timeout", "5m");
export const hostsOf = async (env: NodeJS.ProcessEnv) =>
  Object.fromEntries(
    (await json<{ items: Schemas["Fleet"][] }>(env, "fleets", "list")).items.map(({ name, agents }) => [name, agents]),
  );
export async function call(env: NodeJS.ProcessEnv, path: string): Promise<string> {
  const authorization = `Bearer ${await readFile(env["MYRIARCH_TOKEN_FILE"] ?? "", "utf8")}`;
  return (await fetch(`${site.server.url}/api/v1/${path}`, { headers: { authorization } })).text();
}

/** Plans uncommitted files with the guide's command. */
export async function plan(env: NodeJS.ProcessEnv, files: Files, ...more: string[]) {
  await write(files);
  const argv = commandsOf("myrctl plan")
    .flat()
    .map((word) => (word === "." ? site.repository.work : word));
  const said = await myrctl([...argv, ...more], env);
  await simpleGit(site.repository.work).checkout(["."]).clean("f", ["-d"]);
  return said;
}

async function startServers(): Promise<void> {
  servers = await Promise.all([site.start("api"), site.start("worker")]);
  await eventually("the API", async () => (await myrctl(["fleets", "list"], site.env)).code === 0, PATIENCE_MS);
}

async function setUp(): Promise<void> {
  site = await prepareInstallation(["0.161.0"], (close) => closers.unshift(close));
  await editYaml(site.server.configFile, ["ownership"], parse(CONFIGURATION).ownership);
  for (const name of await readdir(site.repository.work))
    if (name !== ".git") await rm(join(site.repository.work, name), { recursive: true });
  const shared = [
    object("Blueprint", "base", JSON.stringify(BASE)),
    object("RolloutPolicy", "default", JSON.stringify({ ...QUICK_POLICY, waves: [] })),
  ];
  await push({
    "shared/base.yaml": shared.join("---\n"),
    ...web("a.shop.example.com:4317"),
    ...pay("pay.example.org:1"),
  });
  await startServers();
  const people = [];
  for (const argv of commandsOf("tokens create")) {
    const file = join(site.root, `token-${people.length}`);
    await writeFile(file, (await json<{ token: string }>(site.env, ...argv)).token, { mode: 0o600 });
    people.push({ ...site.env, MYRIARCH_TOKEN_FILE: file });
  }
  [ana = {}, bo = {}] = people;
  // These tests move hosts between the teams, so one token admits to both.
  const [only] = (await site.db.pool.query<{ name: string }>("select name from enrollment_tokens")).rows;
  await json(site.env, "tokens", "limit", only?.name ?? "", "--fleet", "*");
  const groups = Object.entries({ shop: "team: shop", card: "team: payments", ledger: "team: payments, role: db" }).map(
    ([name, attributes]) => `{name: ${name}, hosts: 2, version: 0.161.0, step: 100ms, attributes: {${attributes}}}`,
  );
  const read = parseScenario(`{seed: 1, groups: [${groups.join()}]}`, "test");
  if (!read.ok) throw new Error(JSON.stringify(read.issues));
  const token = (await readFile(site.enrollmentTokenFile, "utf8")).trim();
  const log = { info: () => undefined, warn: () => undefined };
  const simulation = await startSimulation({
    server: opampOf(site.server.url),
    token,
    scenario: read.scenario,
    journal: () => undefined,
    log,
  });
  closers.unshift(() => simulation.stop());
  const configured = "select from agents where kind = 'collector' and remote_config_status = 1";
  await eventually(
    "every host has a configuration",
    async () => (await site.db.pool.query(configured)).rowCount === 6,
    PATIENCE_MS,
  );
}

export function useTwoTeams(): void {
  beforeAll(setUp, 2 * PATIENCE_MS);
  afterAll(async () => {
    for (const close of closers) await close();
  });
}

/** Restarts the server with these destinations for team shop. */
export async function allowForShop(destinations: readonly string[]): Promise<void> {
  await editYaml(site.server.configFile, ["ownership", "teams", 0, "destinations"], destinations);
  await Promise.all(servers.map((it) => it.stop()));
  await startServers();
}
