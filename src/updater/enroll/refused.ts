/** Enrollment cannot go on. Each line of the message names a cause and what to do about it. */
export class Refused extends Error {
  override readonly name = "Refused";
}
