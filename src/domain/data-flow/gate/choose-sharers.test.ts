import { expect, test } from "vitest";
import { topologyOf } from "../topology.ts";
import { chooseSharers } from "./choose-sharers.ts";
import { changeBetween } from "./flow-change.ts";

const consumer = topologyOf({
  service: { pipelines: { logs: { receivers: ["kafka", "otlp"], exporters: ["otlp"] } } },
});

test.each([
  [1, 1],
  [100, 100],
  [101, 0],
])("if the last %i of 1,000 hosts read the source, %i of those are summed", (readers, summed) => {
  const hosts = Array.from({ length: 1_000 }, (_, at) => ({
    host: `h${at}`,
    active: { "in logs otlp": 1e6, "in logs kafka": at < 1_000 - readers ? 0 : 1e6 },
  }));
  const chosen = chooseSharers(hosts, hosts, [changeBetween(consumer, consumer, true)], 1e9);
  expect(chosen.filter(({ active }) => active["in logs kafka"] > 0)).toHaveLength(summed);
});
