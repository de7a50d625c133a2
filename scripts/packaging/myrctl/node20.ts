/**
 * Polyfills for the Node.js 24 APIs that myrctl uses. tsconfig.json targets ES2024, so no later built-ins are needed.
 */
import { Worker } from "node:worker_threads";

function provide(target: object, name: string, value: unknown): void {
  if (!(name in target)) Object.defineProperty(target, name, { value, writable: true, configurable: true });
}

function groupBy<T, K>(items: Iterable<T>, keyOf: (item: T, index: number) => K): Map<K, T[]> {
  const groups = new Map<K, T[]>();
  for (const [index, item] of Array.from(items).entries()) {
    const key = keyOf(item, index);
    const group = groups.get(key);
    if (group === undefined) groups.set(key, [item]);
    else group.push(item);
  }
  return groups;
}

provide(Map, "groupBy", groupBy);
provide(Object, "groupBy", <T>(items: Iterable<T>, keyOf: (item: T, index: number) => string | number): unknown => {
  const groups = groupBy(items, (item, index) => String(keyOf(item, index)));
  return Object.setPrototypeOf(Object.fromEntries(groups), null);
});
provide(Promise, "withResolvers", () => {
  const resolvers = {};
  const promise = new Promise((resolve, reject) => void Object.assign(resolvers, { resolve, reject }));
  return { promise, ...resolvers };
});
provide(URL, "parse", (url: string, base?: string) => (URL.canParse(url, base) ? new URL(url, base) : null));

// Without a thread's CPU time, the validator's budget counts the time that its event loop was busy. The two readings
// are compared with each other, so both are replaced if either is missing.
if (!("cpuUsage" in Worker.prototype && "threadCpuUsage" in process)) {
  const usage = ({ active }: { active: number }): NodeJS.CpuUsage => ({ user: active * 1000, system: 0 });
  Object.assign(process, { threadCpuUsage: () => usage(performance.eventLoopUtilization()) });
  Object.assign(Worker.prototype, {
    cpuUsage(this: Worker) {
      return Promise.resolve(usage(this.performance.eventLoopUtilization()));
    },
  });
}
