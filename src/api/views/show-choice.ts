/** A fleet's version choice as the API shows it: the allowed range, who chose what and why, and any dropped choice. */
import type { z } from "zod";
import { chosenIn, type Choice, type Choices } from "../../domain/version-choice/choice.ts";
import type { Fleet } from "../../domain/gitops/kinds.ts";
import type * as schemas from "../../domain/api-schemas/version-choice.ts";
import type { DroppedChoice } from "../../store/fleet/choices.ts";

type View = z.output<typeof schemas.versionChoice>;
export type ChoiceFacts = { choices: Choices; dropped: ReadonlyMap<string, DroppedChoice> };

/** A choice that Git does not allow counts for nothing, and is not shown as one. */
export function showChoice(name: string, fleet: Fleet | undefined, { choices, dropped }: ChoiceFacts): View {
  const frame = fleet?.spec.version?.choice;
  const choice = fleet === undefined ? null : chosenIn(fleet, choices.get(name));
  return {
    frame:
      frame === undefined ? null : { range: frame.range ?? null, list: frame.list ?? null, default: frame.default },
    chosen: choice === null ? null : showChosen(choice),
    dropped: showDropped(dropped.get(name)),
  };
}

export const showChosen = ({ version, by, at, reason, defaultThen }: Choice): NonNullable<View["chosen"]> => ({
  version,
  by,
  at,
  reason,
  defaultThen,
});

function showDropped(it: DroppedChoice | undefined): View["dropped"] {
  if (it === undefined) return null;
  const { version, by, at, reason, because, commit, droppedAt, chosenFor } = it;
  return { version, by, at, reason, because, commit, droppedAt, chosenFor };
}
