/**
 * Builds `lib/` and `web/dist` for the npm package; `npm pack` runs this through prepare.mjs.
 * With `--image FOLDER`, it writes the contents of the container image to that folder instead.
 */
import { join } from "node:path";
import { parseArgs } from "node:util";
import manifest from "../package.json" with { type: "json" };
import { ROOT } from "./packaging/bundle.ts";
import { addClientTypes } from "./packaging/client-package.ts";
import { addImageCommands, buildPrograms, fillInstallation } from "./packaging/installation.ts";
import { normalizeModes } from "./packaging/modes.ts";

const { image } = parseArgs({ options: { image: { type: "string" } } }).values;
if (image === undefined) {
  await buildPrograms(ROOT);
  await addClientTypes(join(ROOT, "lib"));
  // npm packs the clone's own files.
  for (const path of [...manifest.files, "package.json", "README.md", "LICENSE"]) normalizeModes(join(ROOT, path));
} else {
  await fillInstallation(image);
  addImageCommands(image);
  normalizeModes(image);
}
