import type { Schemas } from "../../client/client.ts";
import { hostNamesText } from "../../domain/explain/explain-loss.ts";
import { plural } from "../../domain/plural.ts";
import { shortTime } from "./print.ts";

const lossLines = ({ message, shownUntil, losses }: NonNullable<Schemas["Fleet"]["lostHosts"]>): string[] => [
  `${message}; shown until the hosts return, or until ${shortTime(shownUntil)}`,
  ...losses.map((it) => `at ${shortTime(it.lastAt)}, ${it.message}: ${hostNamesText(it)}; ${it.todo}`),
];

/** Why hosts of a fleet are not as desired. Skipped hosts have lines of their own. */
export const problemsOf = ({
  name,
  broken,
  withheld,
  pausedCatchUp,
  incident,
  lostHosts,
  notDelivering = 0,
  notReceiving = 0,
  outOfSync = [],
}: Schemas["Fleet"]): string[] => [
  ...(incident === undefined ? [] : [`since ${shortTime(incident.since)}, ${incident.message}`, incident.todo]),
  ...(broken === undefined ? [] : [`broken: ${broken.message}; ${broken.todo}`]),
  ...(withheld === undefined ? [] : [withheld.message, withheld.todo]),
  ...(lostHosts === undefined ? [] : lossLines(lostHosts)),
  ...(pausedCatchUp === undefined ? [] : [`catch-up ${name}/0 is paused: ${pausedCatchUp.reason}`]),
  ...(notDelivering === 0
    ? []
    : [`${plural(notDelivering, "host")} not delivering; see myrctl agents list --not-delivering`]),
  ...(notReceiving === 0
    ? []
    : [`${plural(notReceiving, "host")} not receiving; see myrctl agents list --not-receiving`]),
  ...outOfSync
    .filter(({ cause, hosts, starting = 0 }) => cause !== "skipped" && starting < hosts)
    .map(({ message }) => `out of sync on ${message}`),
];
