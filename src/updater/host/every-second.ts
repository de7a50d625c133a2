/** One timer for all checks that run each second, because waking the process costs more than a check. */
const checks = new Set<() => void>();
let timer: NodeJS.Timeout | undefined;

/** `check` must not throw. Returns a function that ends the calls. */
export function everySecond(check: () => void): () => void {
  checks.add(check);
  timer ??= setInterval(() => checks.forEach((it) => it()), 1_000);
  return () => {
    checks.delete(check);
    if (checks.size > 0) return;
    clearInterval(timer);
    timer = undefined;
  };
}
