/** What waits for a person, as the server lists it: where each is looked at and mended, and which state it is in. Pure. */
import type { Fleets, Overview, RolloutSummary } from "../../api/api-types.ts";
import { number, plural } from "../../format/counts.ts";

type ServerNeed = Overview["needs"][number];
export type Need = {
  key: string;
  state: string;
  name: string;
  to: string;
  what: string;
  todo: string;
  at: string | null;
};

export const nameOf = ({ kind, fleet, n }: Pick<RolloutSummary, "kind" | "fleet" | "n">): string =>
  kind === "catch_up" ? `${fleet} catch-up` : `${fleet} #${n}`;
export const pathOf = ({ fleet, n }: Pick<RolloutSummary, "fleet" | "n">): string =>
  `/rollouts/${encodeURIComponent(fleet)}/${n}`;
export const shortCommit = (commit: string | null): string => (commit === null ? "none" : commit.slice(0, 7));
export const fleetPath = (name: string): string => `/fleets/${encodeURIComponent(name)}`;
export const depotPath = (nodeId: string): string => `/depots/${encodeURIComponent(nodeId)}`;
export const releasePath = ({ distribution, version }: { distribution: string; version: string }): string =>
  `/artifacts/${encodeURIComponent(distribution)}/${encodeURIComponent(version)}`;

type Place = Pick<Need, "state" | "name" | "to">;
const rollout =
  (state: string) =>
  ({ fleet, n, subject }: ServerNeed): Place =>
    fleet === null || n === null
      ? { state, name: subject, to: "/rollouts" }
      : { state, name: `${fleet} #${n}`, to: pathOf({ fleet, n }) };
const depot =
  (state: string) =>
  ({ subject }: ServerNeed): Place => ({ state, name: subject, to: depotPath(subject) });
const artifact =
  (state: string) =>
  ({ subject }: ServerNeed): Place => {
    const [distribution, version] = subject.split(" ");
    const to =
      distribution === undefined || version === undefined ? "/artifacts" : releasePath({ distribution, version });
    return { state, name: subject, to };
  };

const PLACES: Record<ServerNeed["kind"], (need: ServerNeed) => Place> = {
  artifact_lost: artifact("lost"),
  rollout_paused: rollout("paused"),
  approval: rollout("waiting_approval"),
  git_error: () => ({ state: "error", name: "Git", to: "/git" }),
  held: ({ subject }) => ({ state: "held", name: subject, to: fleetPath(subject) }),
  depot_silent: depot("silent"),
  artifact_degraded: artifact("degraded"),
  depot_disk: depot("warning"),
};

/** In the server's order: the worst first. */
export const needsOf = (needs: Overview["needs"]): Need[] =>
  needs.map((need) => ({
    ...PLACES[need.kind](need),
    key: `${need.kind} ${need.subject}`,
    what: need.says,
    todo: need.todo,
    at: need.since,
  }));

/** What a held change and a configuration that does not render leave behind is said by those two. */
const SAID_ALREADY = ["held", "render_failed"];

/** Hosts that are not as Git wants them and about which somebody can do something: of fleets, which Git mends. */
export function remarksOf({ name, renderErrors, leftOut }: Fleets["items"][number]): Need[] {
  const of = { name, to: fleetPath(name), at: null };
  return [
    ...(renderErrors === 0
      ? []
      : [
          {
            ...of,
            key: `render ${name}`,
            state: "error",
            what: `the configuration does not render for ${plural(renderErrors, "host")}; they keep what they have`,
            todo: "mend the blueprint or the parameters in Git",
          },
        ]),
    ...leftOut
      .filter(({ code, todo }) => todo !== null && !SAID_ALREADY.includes(code))
      .map(({ code, hosts, says, todo }) => ({
        ...of,
        key: `left ${name} ${code}`,
        state: "warning",
        what: `${plural(hosts, "host")} left as they are: ${says} (${code})`,
        todo: todo ?? "",
      })),
  ];
}

/** The state of everything in one sentence. */
export function overviewSentence({ needsTotal, activeTotal, counts, git }: Overview): string {
  const first =
    needsTotal === 0
      ? "Nothing needs a person."
      : `${plural(needsTotal, "thing")} ${needsTotal === 1 ? "needs" : "need"} a person.`;
  const runs =
    activeTotal === 0 ? "No rollout runs." : `${plural(activeTotal, "rollout")} ${activeTotal === 1 ? "runs" : "run"}.`;
  const { healthyCollectors, collectors } = counts;
  return `${first} ${number(healthyCollectors)} of ${plural(collectors, "collector")} connected and healthy. ${runs} In force: commit ${shortCommit(git.appliedCommit)}.`;
}
