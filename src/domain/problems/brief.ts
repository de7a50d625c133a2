/** A problem for notifications and histories. It leaves out the evidence, which can quote a host's error. */
import { capitalize } from "../plural.ts";
import { maskInText } from "../secrets/mask.ts";
import type { Problem } from "./problem.ts";

export type Brief = Pick<Problem, "headline" | "extent" | "action">;

/** A headline can come from a user's reason, which may contain a secret. */
export const briefOf = ({ headline, extent, action }: Problem): Brief => ({
  headline: maskInText(headline),
  extent,
  action,
});

export const causeText = ({ headline, extent }: Brief): string =>
  extent === "" ? headline : `${headline}. ${capitalize(extent)}`;

export const actionText = ({ action: { text, command } }: Pick<Brief, "action">): string =>
  command === null ? text : `${text}: \`${command}\``;

/** Whether a reason says what the headline says. A headline may have another first letter. */
export const isNamedIn = (reason: string, { headline }: Brief): boolean => reason.includes(headline.slice(1));
