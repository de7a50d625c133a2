/**
 * Two locks make "check again, then change" one critical section. File changes take the read-write lock in shared mode,
 * and configuration changes take it exclusively. One mutex per digest serializes writers, quarantining readers and the
 * reconciler.
 */
type Release = () => void;

/** One holder at a time per key, in order of arrival. */
export function createHashLocks(): { hold<T>(key: string, work: () => Promise<T>): Promise<T> } {
  const tails = new Map<string, Promise<void>>();
  return {
    hold: async (key, work) => {
      const before = tails.get(key) ?? Promise.resolve();
      const { promise, resolve } = Promise.withResolvers<void>();
      const tail = before.then(() => promise);
      tails.set(key, tail);
      await before;
      try {
        return await work();
      } finally {
        resolve();
        if (tails.get(key) === tail) tails.delete(key);
      }
    },
  };
}

/** A read-write lock. A waiting writer blocks new readers, so that it cannot starve. */
export function createReadWriteLock(): {
  share<T>(work: () => Promise<T>): Promise<T>;
  alone<T>(work: () => Promise<T>): Promise<T>;
} {
  let sharing = 0;
  let closed = false;
  const queue: { alone: boolean; enter: Release }[] = [];
  const admit = (): void => {
    for (let next = queue[0]; next !== undefined; next = queue[0]) {
      if (closed || (next.alone && sharing > 0)) return;
      queue.shift();
      if (next.alone) closed = true;
      else sharing++;
      next.enter();
    }
  };
  const enter = async (alone: boolean): Promise<void> => {
    const { promise, resolve } = Promise.withResolvers<void>();
    queue.push({ alone, enter: resolve });
    admit();
    await promise;
  };
  const leave = (alone: boolean): void => {
    if (alone) closed = false;
    else sharing--;
    admit();
  };
  const through =
    (alone: boolean) =>
    async <T>(work: () => Promise<T>): Promise<T> => {
      await enter(alone);
      try {
        return await work();
      } finally {
        leave(alone);
      }
    };
  return { share: through(false), alone: through(true) };
}
