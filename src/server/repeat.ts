/**
 * Runs `work` now, and again `everyMs` after each run ends. The returned function stops the loop and awaits the current
 * run.
 */
export function repeat(
  everyMs: number,
  work: (signal: AbortSignal) => Promise<unknown>,
  onError: (error: unknown) => void,
): () => Promise<void> {
  const stopped = new AbortController();
  let timer: NodeJS.Timeout | undefined;
  const run = async (): Promise<void> => {
    await work(stopped.signal).catch((error: unknown) => stopped.signal.aborted || onError(error));
    if (!stopped.signal.aborted) timer = setTimeout(() => void (running = run()), everyMs).unref();
  };
  let running = run();
  return async () => {
    stopped.abort();
    clearTimeout(timer);
    await running;
  };
}
