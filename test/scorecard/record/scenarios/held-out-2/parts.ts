/** What the hosts of this set have in common. */
import { valueAt } from "../../../../../src/domain/value-at.ts";
import { PORTS } from "../../backend.ts";
import { buffered } from "../../patterns.ts";
import { variant, type Base, type Config, type Options, type Source } from "../../scenario.ts";
import { address, gateway, GRPC_OUT, LIMITER, use } from "../bases.ts";

export const SERVICE = 'resource.attributes["service.name"]';
export const NAMESPACE = 'resource.attributes["k8s.namespace.name"]';
export const LIMITED = { memory_limiter: { ...LIMITER, check_interval: "5s" } };
export const LABELED = { attributes: { actions: [{ key: "region", value: "north", action: "insert" }] } };
export const toGrpc = (signal: string): Config =>
  use(signal, "exporters", { otlp_grpc: { ...GRPC_OUT, endpoint: address(PORTS.grpc) } });
export const inNamespace = (name: string, rest: Source["resource"] = {}): Partial<Source> => ({
  resource: { "k8s.namespace.name": name, ...rest },
});

/** Applications send their spans and logs every five seconds. */
export function host(signal: string, traffic: Base["traffic"], changes: Config, sources: Source[]): Base {
  const sent = sources.map((it) =>
    ["spans", "logs"].includes(it.kind) ? { ...it, pattern: buffered(it.pattern, 5) } : it,
  );
  return variant(gateway(signal, traffic, ...sent), changes, { countsServices: true });
}

/** Adds processors before the last one of a pipeline. */
export function adding({ config }: Base, pipeline: string, processors: Config): Config {
  const present = valueAt(config, ["service", "pipelines", pipeline, "processors"]) as string[];
  return {
    ...Object.fromEntries(Object.entries(processors).map(([id, it]) => [`processors.${id}`, it])),
    [`service.pipelines.${pipeline}.processors`]: present.toSpliced(-1, 0, ...Object.keys(processors)),
  };
}

export const spanFilter = (...span: string[]): Config => ({ error_mode: "ignore", traces: { span } });
export const logFilter = (...conditions: string[]): Config => ({
  error_mode: "ignore",
  logs: { log_record: conditions },
});
export const expecting = (...expected: Config[]): Options => ({ dataFlow: { expected } });

/** Two comparison hosts: one with the same services, and one without the listed streams. */
export const compared = (base: Base, ...absent: string[]): Options => ({
  controls: [base, { ...base, sources: base.sources.filter(({ stream }) => !absent.includes(stream)) }],
});
