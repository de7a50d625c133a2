/** Runs of steps that belong together: a server restart, an empty fleet, a first install, an adoption and a loss of data. */
import { SITES } from "./commits.ts";
import { nextStep, oneOf, policyFor, randomCommit, randomPolicy, type Random } from "./generate.ts";
import type { Step } from "./steps.ts";
import type { World } from "./world.ts";

type Episode = (random: Random, world: World) => Iterable<Step>;

const randomFleet = (random: Random, world: World): number => Math.floor(random() * world.git.fleets.length);

/** Restarts the server, and lets users act while only some hosts have reconnected. */
function* restartServer(random: Random, world: World): Iterable<Step> {
  const connected = world.hosts.filter(({ isConnected }) => isConnected);
  yield { do: "restart server" };
  const asking = world.git.fleets.findIndex(({ fleet }) => world.newestOf(fleet)?.state === "waiting_approval");
  if (asking >= 0) yield* ["ada", "bob"].map((by): Step => ({ do: "approve", fleet: asking, by }));
  for (const { name } of connected) {
    if (random() < 0.3) yield nextStep(random, world, false);
    yield { do: "host", name, event: "online" };
  }
}

function* emptyFleet(random: Random, world: World): Iterable<Step> {
  const fleet = randomFleet(random, world);
  const hosts = world.hostsOf(world.git.fleets[fleet]?.fleet ?? "");
  const [site = "a"] = hosts.map((host) => host.site);
  const isDeleted = random() < 0.5;
  yield { do: "scale to zero", fleet, isDeleted };
  for (let commits = oneOf(random, [1, 1, 2]); commits > 0; commits -= 1)
    yield { ...randomCommit(random, world), fleet };
  if (random() < 0.6) yield* [11, 65].map((minutes): Step => ({ do: "wait", minutes }));
  if (isDeleted) for (let i = 0; i < 3; i += 1) yield { do: "join", behavior: "ok", isCurrent: true, site };
  else yield { do: "reconnect", fleet };
  // A data flow check needs a baseline first, and then its verdict.
  yield* [5, 11].map((minutes): Step => ({ do: "wait", minutes }));
}

function* firstInstall(random: Random, world: World): Iterable<Step> {
  if (world.hosts.length < 7) yield { do: "enroll", site: oneOf(random, SITES) };
}

/** Running collectors enroll while the first of them still applies its configuration. */
function* adopt(random: Random, world: World): Iterable<Step> {
  if (world.hosts.length > 5) return;
  const [site = "a"] = world.head.sites ?? SITES;
  const name = `h${world.everyHost.length + 1}`;
  yield { do: "commit", change: "policy", policy: { ...policyFor(random, world), maxConcurrent: 1 } };
  for (const behavior of ["slow", "ok", "ok"] as const)
    yield { do: "join", behavior, isCurrent: true, site, isAdopted: true };
  if (world.hasFlow) yield { do: "wait", minutes: 5 };
  yield { do: "host", name, event: oneOf(random, ["ok", "fails"] as const) };
}

const WAIT: Step = { do: "wait", minutes: 11 };

function* loseData(random: Random, world: World): Iterable<Step> {
  const policy = { ...randomPolicy(random), dataFlow: {} };
  yield* [WAIT, { do: "commit", change: "lossy", policy, fleet: randomFleet(random, world) }, WAIT];
}

/**
 * Rolls out a lossy configuration without a data flow check while most hosts are offline. Those hosts then get it from
 * a catch-up that has the check.
 */
function* loseDataLate(_random: Random, world: World): Iterable<Step> {
  const [first, ...late] = world.hostsOf(world.head.fleet).map(({ name }) => name);
  for (const name of late) yield { do: "host", name, event: "offline" };
  yield* [{ do: "commit", change: "lossy", policy: { waves: [] } }, { do: "resume" }, WAIT];
  yield { do: "commit", change: "policy", policy: { waves: [], maxConcurrent: 1, dataFlow: {} } };
  // As a comparison host, the first host would make the loss look like a backend outage.
  if (first !== undefined) yield { do: "host", name: first, event: "offline" };
  for (const name of late) yield { do: "host", name, event: "online" };
  yield* [WAIT, WAIT];
}

export const nextEpisode: Episode = (random, world) =>
  oneOf(random, [restartServer, emptyFleet, firstInstall, adopt, ...(world.hasFlow ? [loseData, loseDataLate] : [])])(
    random,
    world,
  );
