/** A fleet's version choice as the API shows it: the allowed range, who chose what and why, and any dropped choice. */
import type { z } from "zod";
import { chosenIn, type Choices } from "../../domain/version-choice/choice.ts";
import type { Fleet } from "../../domain/gitops/kinds.ts";
import type * as schemas from "../../domain/api-schemas/version-choice.ts";
import type { DroppedChoice } from "../../store/fleet/choices.ts";

type View = z.output<typeof schemas.versionChoice>;
export type ChoiceFacts = { choices: Choices; dropped: ReadonlyMap<string, DroppedChoice> };

/** `chosen` is null if Git does not allow the stored choice, because such a choice has no effect. */
export function showChoice(name: string, fleet: Fleet | undefined, { choices, dropped }: ChoiceFacts): View {
  const frame = fleet?.spec.version?.choice;
  return {
    frame:
      frame === undefined ? null : { range: frame.range ?? null, list: frame.list ?? null, default: frame.default },
    chosen: fleet === undefined ? null : chosenIn(fleet, choices.get(name)),
    dropped: dropped.get(name) ?? null,
  };
}
