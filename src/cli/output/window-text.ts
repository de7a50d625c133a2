/** A maintenance window in one line: by the clock of the policy's zone, with what a change of that clock makes of it. */
import type { Schemas } from "../../client/client.ts";

type Window = Pick<NonNullable<Schemas["RolloutDetail"]["window"]>, "says" | "shift">;

export const windowText = ({ says, shift }: Window): string => (shift === null ? says : `${says} (${shift})`);
