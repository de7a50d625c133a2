/** Milliseconds of CPU that this thread spends on `work`. Unlike wall time, it does not grow when the machine is busy. */
export function cpuMsOf(work: () => void): number {
  const before = process.threadCpuUsage();
  work();
  return process.threadCpuUsage(before).user / 1_000;
}
