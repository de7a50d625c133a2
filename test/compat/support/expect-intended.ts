/** The assertions of the tests of programs. */
import { expect } from "vitest";
import { INTENDED_BREAKS } from "../intended-breaks.ts";
import { answerBreaks, type Answer } from "./answers.ts";
import { AS_LISTED, differences, type Check } from "./intended.ts";

export function expectOnlyIntended(check: Check, found: readonly string[], detail = ""): void {
  const message = `fix the code, or update "${check}" in test/compat/intended-breaks.ts\n${detail}`;
  expect(differences(INTENDED_BREAKS, check, found), message).toEqual(AS_LISTED);
}

export function expectSameAnswer(recorded: Answer, now: Answer): void {
  expectOnlyIntended(recorded.command, answerBreaks(recorded, now), now.output);
}
