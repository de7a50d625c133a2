/** What counting by service costs a real collector and the updater. */
import { fork } from "node:child_process";
import { randomUUID } from "node:crypto";
import { once } from "node:events";
import { createServer } from "node:http";
import type { AddressInfo } from "node:net";
import { loadavg } from "node:os";
import { setTimeout as sleep } from "node:timers/promises";
import { freePort } from "../src/embedded/ports.ts";
import { gaugeOf, logsOf } from "../test/support/otlp-protobuf.ts";
import { startCountingCollector, type CountingCollector } from "../test/support/processes/counting-collector.ts";
import { cpuSeconds, residentKib } from "./opamp-process.ts";
import { atMost, atMostTimes, withoutTarget, type Figure } from "./report.ts";
import { V8_FLAGS } from "../scripts/build-executable.ts";
import type { Counted } from "./services-listener.ts";

const SECONDS = 30;
const many = <T>(length: number, make: (at: number) => T): T[] => Array.from({ length }, (_, at) => make(at));
const resource = (at: number) => ({
  ...Object.fromEntries(many(12, (n) => [`resource.attribute.${n}`, `value-${n}-of-${at}`])),
  "service.name": `service-${at}`,
});
const item = (at: number) => ({
  body: `handled request ${randomUUID()} in ${at} ms`,
  level: at % 5 < 2 ? "debug" : "info",
  "http.route": `/orders/${at}`,
  "http.response.status_code": 200,
});
const report = (figure: Figure): void => console.log(JSON.stringify(figure));

const backend = createServer((request, response) => request.resume().on("end", () => response.end()));
await once(backend.listen(0, "127.0.0.1"), "listening");
const options = {
  exporter: { endpoint: `http://127.0.0.1:${(backend.address() as AddressInfo).port}` },
  processors: {
    resource: { attributes: [{ key: "fleet", value: "bench", action: "upsert" }] },
    filter: { log_conditions: ['log.attributes["level"] == "debug"'] },
    batch: {},
  },
};
const plain = await startCountingCollector(options);
const counting = await startCountingCollector({ ...options, countsPort: await freePort() });
const listener = fork(new URL("services-listener.ts", import.meta.url), [counting.file, String(counting.pid)], {
  execArgv: V8_FLAGS,
});
const windows: Counted[] = [];
listener.on("message", (it: Counted) => windows.push(it));

/** Returns each process's share of a core, in percent. */
async function load(pids: number[], perSecond: number, send: (n: number) => Promise<unknown>, seconds = SECONDS) {
  const [before, startMs] = [await Promise.all(pids.map(cpuSeconds)), performance.now()];
  for (let n = 0; n < perSecond * seconds; await sleep(2)) {
    const due = Math.min(perSecond * seconds, Math.ceil(((performance.now() - startMs) * perSecond) / 1_000));
    await Promise.all(many(due - n, () => send(n++)));
  }
  return (await Promise.all(pids.map(cpuSeconds))).map((it, at) => (100 * (it - (before[at] ?? 0))) / seconds);
}

async function compare(signal: "logs" | "metrics", items: number, perSecond: number, most: number): Promise<Figure> {
  const bodies = many(200, (at) => (signal === "logs" ? logsOf : gaugeOf)(resource(at % 20), many(items, item)));
  const inTurn = (n: number): CountingCollector[] => (n % 2 === 0 ? [plain, counting] : [counting, plain]);
  const send = (n: number) => Promise.all(inTurn(n).map((it) => it.send(signal, bodies[n % 200] ?? Buffer.of())));
  await load([], perSecond, send, 3);
  const [ours = 0, other = 0] = await load([counting.pid, plain.pid], perSecond, send);
  const name = `collector's CPU, ${items} ${signal === "logs" ? "log records" : "data points"} a request`;
  return atMostTimes(name, ours, other, most, "% of a core");
}

/** The windows since the last call, once all counts have arrived. */
async function drain(): Promise<Counted[]> {
  await sleep(3_000);
  await once(listener, "message");
  return windows.splice(0);
}

try {
  await once(listener, "message");
  report(await compare("logs", 100, 300, 1.05));
  report(await compare("logs", 5, 300, 1.1));
  report(withoutTarget(await compare("metrics", 100, 300, 1)));
  const [pid, bodies] = [listener.pid ?? 0, many(500, (at) => logsOf(resource(at), [{}]))];
  await drain();
  const [cpu = 0] = await load([pid], 1_000, (n) => counting.send("logs", bodies[n % 500] ?? Buffer.of()));
  report(atMost("updater's CPU, 500 services and 1,000 requests a second", cpu, 2, "% of a core"));
  const kib = await residentKib(pid);
  const flood = () => Buffer.concat(many(100, () => logsOf({ "service.name": randomUUID() }, [{}])));
  await load([], 100, () => counting.send("logs", flood()), 10);
  await counting.send("logs", Buffer.concat(bodies));
  const all = await drain();
  const missed = SECONDS * 1_000 + 100_500 - all.reduce((sum, it) => sum + it.items, 0);
  const known = new Set(all.slice(-2).flatMap(({ names }) => names.filter((it) => it.startsWith("service-"))));
  report(atMost("100,000 more names: items miscounted", Math.abs(missed), 0, "items"));
  report(atMost("100,000 more names: known services displaced", 500 - known.size, 0, "services"));
  report(
    withoutTarget(atMost("100,000 more names: updater's growth", ((await residentKib(pid)) - kib) / 1024, 0, "MiB")),
  );
  report(
    withoutTarget(atMost("counts in a report, 500 services", Math.max(...all.map((it) => it.chars)) / 1024, 0, "KiB")),
  );
  console.log(`Load average: ${loadavg()[0]?.toFixed(1)}.`);
} finally {
  await Promise.all([plain.stop(), counting.stop()]);
  listener.kill();
  backend.close().closeAllConnections();
}
