import { spawn } from "node:child_process";
import { mkdtemp, rm, writeFile } from "node:fs/promises";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { expect, onTestFinished, test } from "vitest";
import { parse, stringify } from "yaml";
import { listedIds } from "../../domain/collector/config.ts";
import { parseId } from "../../domain/collector/id.ts";
import { BATCHERS, withTap } from "../../domain/sampling/tap.ts";
import { systemClock } from "../clock.ts";
import { systemFiles as files } from "../disk/files.ts";
import { CollectorTap, type TapDeps } from "./collector-tap.ts";
import type { QueueWatch } from "./queue-watch.ts";

const CONFIG = stringify({
  exporters: { debug: {} },
  service: { pipelines: { logs: { receivers: ["otlp"], exporters: ["debug"] } } },
});
const log = { info: () => undefined };
const EMPTY_QUEUES = { check: async () => ({ delayMs: 0 }) } as unknown as QueueWatch;

test.each<[string, string[]]>([
  ["batch|queue_batch", ["batch"]],
  ["queue_batch", ["queue_batch"]],
  ["filter", []],
])("a collector whose build has %s gets a tap with %j", async (types, expected) => {
  const folder = await mkdtemp(join(tmpdir(), "updater-tap-"));
  // It takes the reload's signal.
  const collector = spawn("cat");
  onTestFinished(async () => {
    collector.kill();
    await rm(folder, { recursive: true });
  });
  const [binary, effectiveConfig] = [join(folder, "otelcol"), join(folder, "effective.yaml")];
  await writeFile(binary, `#!/bin/sh\ngrep -Eq '"(${types})/' "$3"\n`, { mode: 0o755 });
  await writeFile(effectiveConfig, CONFIG);
  const health = {
    deps: { collector: async () => ({ runs: { run: { id: `${collector.pid}`, sinceMs: -Infinity } } }) },
  };
  const deps = {
    host: { files, log, clock: systemClock, preflight: { effectiveConfig }, health },
    folder: { folder, files, log },
    launch: async () => ({ environment: { PATH: "/usr/bin:/bin" } }),
    collectorPath: async () => binary,
  };
  const tap = new CollectorTap(deps as unknown as TapDeps, EMPTY_QUEUES);
  const choices = BATCHERS.flatMap((it) => withTap(CONFIG, "http://127.0.0.1:1", "token", it)?.text ?? []);

  expect(await tap.add(CONFIG, choices)).toEqual(expected.length > 0 ? undefined : { reason: expect.any(String) });
  expect(listedIds(parse(await tap.config()), "processors").map((id) => parseId(id).type)).toEqual(expected);
});
