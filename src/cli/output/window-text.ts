/** A maintenance window on one line, in the policy's time zone, with a note on any clock change. */
import type { Schemas } from "../../client/client.ts";

type Window = Pick<NonNullable<Schemas["RolloutDetail"]["window"]>, "says" | "shift">;

export const windowText = ({ says, shift }: Window): string => (shift === null ? says : `${says} (${shift})`);
