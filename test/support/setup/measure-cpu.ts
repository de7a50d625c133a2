/** Records the CPU time of each test file: that of its worker, of the programs it starts, and of its worker's servers. */
import { appendFileSync } from "node:fs";
import { afterAll, expect, inject } from "vitest";
import { CPU_VARIABLE } from "../../../scripts/testing/counts.ts";
import { childrenOf, cpuSecondsBelow, readProc } from "../../../scripts/testing/processes.ts";
import { unreapedCpuSeconds } from "../cpu-time.ts";
import type { ServiceAddresses } from "./services.ts";

function usedSeconds(): number {
  const servers = inject("services") as ServiceAddresses[] | undefined;
  const folder = servers?.[Number(process.env["VITEST_POOL_ID"]) - 1]?.dataDir;
  // The global setup starts the servers, so they are siblings of the worker.
  const own =
    folder === undefined ? [] : childrenOf(process.ppid).filter((pid) => readProc(pid, "cmdline").includes(folder));
  return cpuSecondsBelow([process.pid, ...own]) + unreapedCpuSeconds();
}

const output = process.env[CPU_VARIABLE];
if (output !== undefined) {
  const [file, before] = [expect.getState().testPath, usedSeconds()];
  afterAll(() => appendFileSync(output, `${file}\t${usedSeconds() - before}\n`));
}
