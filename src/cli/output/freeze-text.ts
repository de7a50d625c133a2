/** Text output for freezes, shared by the freeze and rollout commands. */
import type { Schemas } from "../../client/client.ts";
import { shortTime } from "./print.ts";

type Freeze = Schemas["Freeze"];

export const scopeText = ({ fleets }: Pick<Freeze, "fleets">): string =>
  fleets === null ? "all fleets" : `${fleets.length === 1 ? "fleet" : "fleets"} ${fleets.join(", ")}`;

export const setByText = ({ by, policy }: Freeze): string => by ?? `policy ${policy ?? ""}`;

/** For example `all fleets, by ada since 2027-01-04 08:00:00 UTC: incident 42`. */
export const freezeLine = (it: Freeze): string =>
  `${scopeText(it)}, by ${setByText(it)} since ${shortTime(it.since)}${it.until === null ? "" : ` until ${shortTime(it.until)}`}: ${it.reason}`;
