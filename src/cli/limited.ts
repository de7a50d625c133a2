/** Limits the rows of a list, and prints a note if there are more. */
import { plural } from "../domain/plural.ts";
import type { Context } from "./command.ts";

/** The note goes to standard error, so that JSON and YAML output stays valid. */
export async function limited<T>(
  context: Context,
  max: number,
  read: (max: number) => Promise<readonly T[]>,
): Promise<T[]> {
  const rows = await read(max + 1);
  if (rows.length > max) context.io.err(`note: showing only ${plural(max, "row")}. Raise --limit to see more.`);
  return rows.slice(0, max);
}
