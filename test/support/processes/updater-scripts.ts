/** The updater's two entry points. */
import { join } from "node:path";

export const UPDATER = join(import.meta.dirname, "../../../src/bin/myriarch-updater.ts");
export const FAULTY_UPDATER = join(import.meta.dirname, "faulty-updater.ts");

/** The released entry point, unless the environment asks for a fault. */
export const updaterScript = (env: Readonly<NodeJS.ProcessEnv>): string =>
  env["MYRIARCH_FAULT"] === undefined ? UPDATER : FAULTY_UPDATER;

/** The commands that start the two entry points. */
export type UpdaterPrograms = { released: readonly string[]; faulty: readonly string[] };

export const FROM_SOURCE: UpdaterPrograms = {
  released: [process.execPath, UPDATER],
  faulty: [process.execPath, FAULTY_UPDATER],
};

export const updaterProgram = (programs: UpdaterPrograms, env: Readonly<NodeJS.ProcessEnv>): readonly string[] =>
  updaterScript(env) === UPDATER ? programs.released : programs.faulty;
