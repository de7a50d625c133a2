/** Runs of steps that belong together: a server restart, an empty fleet, a first install and a loss of data. */
import { SITES } from "./commits.ts";
import { nextStep, oneOf, randomCommit, randomPolicy, type Random } from "./generate.ts";
import type { Step } from "./steps.ts";
import type { World } from "./world.ts";

type Episode = (random: Random, world: World) => Iterable<Step>;

const randomFleet = (random: Random, world: World): number => Math.floor(random() * world.git.fleets.length);

/** Users act while only some hosts are back. */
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
  const isDeleted = random() < 0;
  yield { do: "scale to zero", fleet, isDeleted };
  for (let commits = oneOf(random, [1, 1, 2]); commits > 0; commits -= 1)
    yield { ...randomCommit(random, world), fleet };
  if (random() < 0.6) yield* [11, 65].map((minutes): Step => ({ do: "wait", minutes }));
  if (isDeleted) for (let i = 0; i < 3; i += 1) yield { do: "join", behavior: "ok", isCurrent: true, site };
  else yield { do: "reconnect", fleet };
  yield { do: "wait", minutes: 11 };
}

function* firstInstall(random: Random, world: World): Iterable<Step> {
  if (world.hosts.length < 7) yield { do: "enroll", site: oneOf(random, SITES) };
}

function* loseData(random: Random, world: World): Iterable<Step> {
  const policy = { ...randomPolicy(random), dataFlow: {} };
  yield { do: "wait", minutes: 11 };
  yield { do: "commit", change: "lossy", policy, fleet: randomFleet(random, world) };
  yield { do: "wait", minutes: 11 };
}

export const nextEpisode: Episode = (random, world) =>
  oneOf(random, [restartServer, emptyFleet, firstInstall, ...(world.hasFlow ? [loseData] : [])])(random, world);
