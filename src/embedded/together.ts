/** Runs startup tasks concurrently, and aborts all of them if one fails. */

/**
 * Runs all `tasks` at once. The first failure, or `signal`, aborts the others. Settles only when every task has, so that
 * the caller can then stop whatever was started; throws that first failure.
 */
export async function together(
  tasks: readonly ((signal: AbortSignal) => Promise<unknown>)[],
  signal?: AbortSignal,
): Promise<void> {
  const failed = new AbortController();
  const any = signal === undefined ? failed.signal : AbortSignal.any([signal, failed.signal]);
  any.throwIfAborted();
  await Promise.all(tasks.map((task) => task(any).catch((error: unknown) => failed.abort(error))));
  any.throwIfAborted();
}
