/** Component types that upstream's distributions no longer have. */
import { definitionOf, typeOf, type Component, type ComponentSection } from "../fleet/components.ts";
import type { ComponentProblem } from "../gitops/component-list.ts";
import type { Blueprint } from "../gitops/kinds.ts";
import { compareVersions, normalizeVersion } from "../updater/version.ts";

export const REMOVALS_KNOWN_UP_TO = "0.161.0";

/**
 * `since` is the earliest release of otelcol-contrib that is known to lack the type. Recent ones are exact, from the
 * changelog of opentelemetry-collector-releases. That changelog starts at 0.116.0, so for older entries the removal may
 * have been earlier.
 */
type Removal = [since: string, advice: string];

const OTLP = "use the otlp or otlphttp exporter";
const NO_SUCCESSOR = "remove it, or keep it in your own build";

const REMOVED: Record<`${ComponentSection}/${string}`, Removal> = {
  "receivers/dotnet_diagnostics": [
    "0.75.0",
    "instrument the program with OpenTelemetry .NET, and use the otlp receiver",
  ],
  "receivers/prometheus_exec": ["0.86.0", "run the program as a service, and scrape it with the prometheus receiver"],
  "receivers/opencensus": ["0.132.0", "use the otlp receiver"],
  "receivers/sapm": ["0.133.0", "use the otlp receiver"],
  "receivers/bigip": ["0.146.1", NO_SUCCESSOR],
  "receivers/jmx": ["0.154.0", "run the JMX Scraper as its own process, and send to the otlp receiver"],
  "receivers/signalfx": ["0.157.0", "use the otlp receiver"],
  "processors/queued_retry": ["0.51.0", "set sending_queue and retry_on_failure on the exporters"],
  "processors/spanmetrics": ["0.96.0", "use the spanmetrics connector"],
  "processors/routing": ["0.120.1", "use the routing connector"],
  "processors/datadog": ["0.94.0", "use the datadog connector"],
  "processors/servicegraph": ["0.94.0", "use the servicegraph connector"],
  "processors/remoteobserver": ["0.136.0", "use the remotetap processor"],
  "exporters/newrelic": ["0.51.0", OTLP],
  "exporters/humio": ["0.71.0", "use the otlphttp exporter"],
  "exporters/stackdriver": ["0.86.0", "use the googlecloud exporter"],
  "exporters/parquet": ["0.87.0", NO_SUCCESSOR],
  "exporters/awsprometheusremotewrite": ["0.86.0", "use prometheusremotewrite with the sigv4auth extension"],
  "exporters/elastic": ["0.86.0", OTLP],
  "exporters/honeycomb": ["0.86.0", OTLP],
  "exporters/jaeger": ["0.86.0", OTLP],
  "exporters/jaeger_thrift": ["0.86.0", OTLP],
  "exporters/logging": ["0.111.0", "use the debug exporter, with verbosity instead of loglevel"],
  "exporters/dynatrace": ["0.99.0", "use the otlphttp exporter"],
  "exporters/f5cloud": ["0.96.0", NO_SUCCESSOR],
  "exporters/instana": ["0.111.0", OTLP],
  "exporters/skywalking": ["0.105.0", NO_SUCCESSOR],
  "exporters/tanzuobservability": ["0.92.0", OTLP],
  "exporters/loki": ["0.131.0", "use the otlphttp exporter with Loki's OTLP endpoint"],
  "exporters/opencensus": ["0.132.0", OTLP],
  "exporters/carbon": ["0.141.0", NO_SUCCESSOR],
  "exporters/sapm": ["0.147.0", OTLP],
  "exporters/mezmo": ["0.161.0", "use the otlphttp exporter"],
  "extensions/fluentbit": ["0.86.0", "run Fluent Bit as a service, and send to the fluentforward receiver"],
  "extensions/memory_ballast": ["0.108.0", "remove it, and set GOMEMLIMIT in the collector's environment"],
  "extensions/ecs_task_observer": ["0.139.0", NO_SUCCESSOR],
  "extensions/kafkatopics_observer": ["0.159.0", "use the kafka receiver with a regular expression as its topic"],
};

/** The components that `version` lacks. If the version is unknown, those that the newest release lacks. */
export function findRemoved(
  components: readonly Component[],
  version: string,
  blueprints: readonly Blueprint[],
): ComponentProblem[] {
  const release = normalizeVersion(version);
  return components.flatMap((component): ComponentProblem[] => {
    const type = typeOf(component);
    const removal = REMOVED[`${component.section}/${type}`];
    if (removal === undefined) return [];
    const [since, hint] = removal;
    if (release !== undefined && compareVersions(release, since) < 0) return [];
    const message = `upstream removed the ${type} ${component.section.slice(0, -1)}, so ${since} and later do not start with it`;
    const origin = definitionOf(blueprints, component);
    return [{ code: "component_removed", message, hint, ...(origin && { origin, at: "key" }) }];
  });
}
