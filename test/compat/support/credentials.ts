/** The secrets that a standalone recording keeps in `tokens/`, and the requests that present them. */
import { readFile } from "node:fs/promises";
import { join } from "node:path";
import type { Answered, Standalone } from "./standalone.ts";

export const secretOf = async ({ path }: Standalone, name: string): Promise<string> =>
  (await readFile(join(path, "tokens", name), "utf8")).trim();

/** Asks for a host credential with the enrollment token `closed`, as `enroll` does. */
export const exchange = async (it: Standalone, hostName: string, current?: string): Promise<Answered> =>
  it.request("/v1/opamp/credential", await secretOf(it, "closed"), { hostName, current });
