/**
 * How a test treats each type of processor and connector. A type runs only if it is known to contact nothing, and to
 * pass on all its data before the collector exits.
 */

export const words = (text: string): ReadonlySet<string> => new Set(text.trim().split(/\s+/));

/** Upstream renamed many types by adding underscores, so types are compared without them. */
export const typeOf = (id: string): string => id.replace(/\/.*/s, "").replaceAll("_", "");

export const RUNNING_PROCESSORS = words(`
  attributes batch cumulativetodelta deltatocumulative deltatorate filter groupbyattrs metricsgeneration
  metricstarttime metricstransform probabilisticsampler redaction resource span tailsampling transform unroll`);

/**
 * Safe to skip, because they change no record. memory_limiter depends on the machine's memory, and groupbytrace
 * discards its buffer at shutdown.
 */
export const BYPASSED_PROCESSORS = words("memorylimiter groupbytrace");

/** These processors query the host, a cloud or Kubernetes, so they are always stubbed. */
export const DETECTORS = words("resourcedetection k8sattributes");

export const SAME_SIGNAL_CONNECTORS = words("failover forward roundrobin routing");
export const CONVERTING_CONNECTORS = words("count exceptions otlpjson signaltometrics sum");

/**
 * The spanmetrics connector emits on a timer and not at shutdown, so it runs in a separate collector (span-metrics.ts).
 */
export const isSpanMetrics = (id: string): boolean => typeOf(id) === "spanmetrics";

const REASONS: [ReadonlySet<string>, string][] = [
  [words("datadog dnslookup geoip lookup remotetap schema"), "it uses the network or the host's files"],
  [
    words("grafanacloud interval logdedup logstransform servicegraph"),
    "a test cannot tell when it has emitted all its data",
  ],
];

export function refusal(kind: "processor" | "connector", id: string): string {
  const reason = REASONS.find(([types]) => types.has(typeOf(id)))?.[1] ?? "it is not known to work without the network";
  return `${kind} ${id} cannot run in a test, because ${reason}. To test without it, add stubs: {${id}: {}}`;
}
