/** Puts the test file's path into the environment, so that the runner can report which file leaked a process. */
import { relative } from "node:path";
import { expect } from "vitest";
import { FILE_VARIABLE } from "../../../scripts/testing/leftovers.ts";

process.env[FILE_VARIABLE] = relative(process.cwd(), expect.getState().testPath ?? "");
