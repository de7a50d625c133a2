/** Test entry point: the updater, with the fault that MYRIARCH_FAULT names (see `fault-points.ts`). */
import { main } from "../../../src/updater/main.ts";
import { faultyPorts } from "../fakes/fault-points.ts";

void main(import.meta.url, (folders) => faultyPorts(process.env, folders));
