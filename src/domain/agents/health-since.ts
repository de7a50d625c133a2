/**
 * Tracks since when an agent has been continuously healthy, which is where a rollout's health wait starts. A new start
 * time or an unhealthy report resets it. Silence does not.
 */
export type HealthReport = { healthy: boolean; startTimeUnixNano: bigint };
/** `Moment` is the caller's timestamp type. */
export type HealthSince<Moment> = { healthy: boolean; healthySince: Moment | null; startTimeNanos: bigint };

/** State after a report that arrived at `now`. */
export function healthAfter<Moment>(
  before: HealthSince<Moment>,
  report: HealthReport,
  now: Moment,
): HealthSince<Moment> {
  const startTimeNanos = report.startTimeUnixNano;
  if (!report.healthy) return { healthy: false, healthySince: null, startTimeNanos };
  const unbroken = before.healthy && before.healthySince !== null && before.startTimeNanos === startTimeNanos;
  return { healthy: true, healthySince: unbroken ? before.healthySince : now, startTimeNanos };
}

type Component = { healthy: boolean; componentHealthMap: ReadonlyMap<string, Component> };

/** The sorted paths of up to `limit` unhealthy components, such as `pipeline:traces/receiver:otlp`. */
export function unhealthyComponents(root: Component, limit = 200): string[] {
  const found: string[] = [];
  const walk = (component: Component, path: string): void => {
    for (const [name, child] of component.componentHealthMap) {
      const at = path === "" ? name : `${path}/${name}`;
      if (!child.healthy) found.push(at);
      walk(child, at);
    }
  };
  walk(root, "");
  return found.toSorted().slice(0, limit);
}
