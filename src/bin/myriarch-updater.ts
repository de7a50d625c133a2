/** myriarch-updater: installs collector versions on a host. */
import { main } from "../updater/main.ts";

// No top-level `await`: the executable's script is CommonJS.
void main(import.meta.url);
