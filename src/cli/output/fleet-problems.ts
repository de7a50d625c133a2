import type { Schemas } from "../../client/client.ts";
import { plural } from "../../domain/plural.ts";

/** Why hosts of a fleet are not as desired. Skipped hosts have lines of their own. */
export const problemsOf = ({
  name,
  broken,
  pausedCatchUp,
  notDelivering = 0,
  outOfSync = [],
}: Schemas["Fleet"]): string[] => [
  ...(broken === undefined ? [] : [`broken: ${broken.message}; ${broken.todo}`]),
  ...(pausedCatchUp === undefined ? [] : [`catch-up ${name}/0 is paused: ${pausedCatchUp.reason}`]),
  ...(notDelivering === 0
    ? []
    : [`${plural(notDelivering, "host")} not delivering; see myrctl agents list --not-delivering`]),
  ...outOfSync.filter(({ cause }) => cause !== "skipped").map(({ message }) => `out of sync on ${message}`),
];
