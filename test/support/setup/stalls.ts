/**
 * Finds tests that only pass on a quiet machine. With `MYRIARCH_STALL_MS=<number>` the test process freezes again and again
 * for up to that long, as it does when other programs have the cores. Servers and child processes keep running.
 */
const longestMs = Number(process.env["MYRIARCH_STALL_MS"] ?? 0);
const STARTED = Symbol.for("myriarch.stalls");
// Keep the real `setTimeout`, because a test may install fake timers.
const later = setTimeout;

function stall(): void {
  // Most stalls are short. On average the process is frozen for half of the time.
  Atomics.wait(new Int32Array(new SharedArrayBuffer(4)), 0, 0, longestMs * Math.random() ** 3);
  later(stall, (longestMs / 2) * Math.random()).unref();
}

// Set-up files run again for each test file of a worker.
if (longestMs > 0 && !(STARTED in globalThis)) {
  Object.assign(globalThis, { [STARTED]: true });
  stall();
}
