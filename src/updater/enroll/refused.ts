/** Enrollment cannot continue. Each line of the message gives a cause and what to do about it. */
export class Refused extends Error {
  override readonly name = "Refused";
}
