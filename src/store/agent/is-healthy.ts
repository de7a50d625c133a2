/** SQL for whether the agent with this alias is healthy. It must agree with `evaluateHealth`, which decides the same for one agent. */
export const isHealthyAgent = (a: string): string =>
  `(${a}.healthy and (${a}.kind <> 'collector' or ${a}.pipelines is null or (cardinality(${a}.pipelines) > 0
  and coalesce((select cfg.pipelines <@ ${a}.pipelines from configs cfg where cfg.hash = ${a}.remote_config_hash), true))))`;
export const IS_HEALTHY_AGENT = isHealthyAgent("a");
