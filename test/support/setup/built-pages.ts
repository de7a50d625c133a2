/** Builds the web UI if necessary, so that browser tests run against the current sources. */
import { fileURLToPath } from "node:url";
import { ensureWebBuilt } from "../../../src/embedded/web-build.mjs";

export async function setup(): Promise<void> {
  if (!(await ensureWebBuilt(fileURLToPath(new URL("../../..", import.meta.url)))))
    throw new Error("the pages could not be built; the lines above say why");
}
