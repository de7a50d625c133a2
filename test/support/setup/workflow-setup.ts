/** Global set-up of the workflow tests: what every file needs is downloaded and built once, before the files run. */
import { ensureTemporalTestServer } from "../../../src/embedded/temporal-program.ts";
import { bundleOf } from "../workflows/bundles.ts";

export async function setup(): Promise<void> {
  const [path] = await Promise.all([ensureTemporalTestServer((line) => console.error(line)), bundleOf()]);
  // Saves each file from checking the program's hash again.
  process.env["MYRIARCH_TEMPORAL_TEST_BIN"] = path;
}
