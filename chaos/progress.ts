/** Prints progress once a minute, so that a long run does not appear to hang. */
const EVERY_MS = 60_000;

export function createProgress(say: (line: string) => void = (line) => console.error(line)) {
  const begun = performance.now();
  let last = begun;
  return (done: number, of?: number): void => {
    const now = performance.now();
    if (now - last < EVERY_MS) return;
    last = now;
    const minutes = Math.round((now - begun) / 60_000);
    say(`${done}${of === undefined ? "" : ` of ${of}`} runs after ${minutes} min`);
  };
}
