import { expect, test } from "vitest";
import { describeRestarts, restartCosts, type RestartCost } from "./restart-costs.ts";

type Parts = Partial<Record<"receivers" | "processors" | "exporters", object>>;

function costsOf(sections: Parts): RestartCost[] {
  const logs = Object.fromEntries(Object.entries(sections).map(([role, all]) => [role, Object.keys(all)]));
  return restartCosts({ ...sections, service: { pipelines: { logs } } });
}

const ON_DISK = { sending_queue: { storage: "file_storage" } };
const NO_QUEUE = { sending_queue: { enabled: false } };
const WAITING = { sending_queue: { wait_for_result: true } };

test.each<[Parts, string | undefined]>([
  [{ receivers: { filelog: null } }, "storage"],
  [{ receivers: { journald: { start_at: "beginning" } } }, "storage"],
  [{ receivers: { syslog: { udp: { listen_address: ":514" } } } }, undefined],
  [{ receivers: { syslog: { tcp: { listen_address: ":514" } } } }, undefined],
  [{ receivers: { k8s_events: {} } }, undefined],
  [{ receivers: { k8sobjects: {} } }, undefined],
  [{ receivers: { receiver_creator: { receivers: { redis: {}, "filelog/a": { config: {} } } } } }, "storage"],
  [{ processors: { tail_sampling: {} } }, undefined],
  [{ exporters: { "otlp/a": {} } }, "sending_queue.storage"],
  [{ exporters: { googlecloud: {} } }, "sending_queue.storage"],
  [{ exporters: { loadbalancing: ON_DISK } }, "sending_queue.storage, and turn off protocol.otlp.sending_queue"],
  [
    { receivers: { file_log: { storage: "a" } }, exporters: { otlp_http: NO_QUEUE } },
    "sending_queue.enabled and sending_queue.storage",
  ],
  [{ processors: { batch: {} }, exporters: { otlp: WAITING } }, "sending_queue.storage instead of wait_for_result"],
  [{ processors: { batch: {} }, exporters: { syslog: {}, prometheus: {}, file: {} } }, undefined],
  [{ exporters: { kafka: {} } }, "sending_queue.storage"],
  [{ exporters: { own: { sending_queue: { queue_size: 5 } } } }, "sending_queue.storage"],
  [{ exporters: { prometheusremotewrite: {} } }, "wal.directory"],
  [{ exporters: { otlp_http: { ...ON_DISK, retry_on_failure: { enabled: false } } } }, "retry_on_failure.enabled"],
])("a restart of %j has a cost, which %s prevents", (parts, setting) => {
  expect(costsOf(parts).map((it) => it.setting)).toEqual([setting]);
});

test.each<Parts>([
  { receivers: { file_log: { storage: "a" }, otlp: { protocols: { grpc: "${file:grpc.yaml}" } } } },
  { exporters: { otlp_http: ON_DISK, otlp: { "sending_queue::storage": "a" }, debug: {}, own: {} } },
  { receivers: { otlp: {} }, exporters: { otlp_http: NO_QUEUE, otlp: WAITING } },
  { exporters: { loadbalancing: { ...ON_DISK, protocol: { otlp: NO_QUEUE } } } },
  { exporters: { otlp_http: "${file:a.yaml}", otlp: { sending_queue: "${file:b.yaml}" } } },
])("no cost is claimed for %j", (parts) => {
  expect(describeRestarts([{ before: null, after: costsOf(parts) }])).toBeUndefined();
});

test("the line separates the losses that stay, begin and end with a change", () => {
  const receivers = { "file_log/a": {}, "file_log/b": {} };
  const before = costsOf({ receivers, exporters: { otlp_http: {} } });
  const after = costsOf({ receivers, processors: { interval: {} }, exporters: { otlp_http: ON_DISK } });
  expect(describeRestarts([{ before, after }])).toMatchInlineSnapshot(
    `"each of file_log/a and file_log/b skips what is logged meanwhile (set storage); otlp_http loses its queue if the backend is down or slow (only in this rollout); interval can lose the points that it holds, after this rollout"`,
  );
});
