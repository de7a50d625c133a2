/** A Prometheus endpoint, and the points that its scrapes should deliver. Times are epoch milliseconds. */
import { once } from "node:events";
import { createServer } from "node:http";
import { durationMs } from "../../../src/domain/gitops/duration.ts";
import { valueAt } from "../../../src/domain/value-at.ts";
import type { Config, Target } from "./scenario.ts";

type Served = Target & { scrapes: number[] };
export type Job = Config & { job_name: string; scrape_interval: string };

/** The receiver finds its targets a few seconds after its start. */
const DISCOVERY_MS = 10_000;

/** Listens until the process ends. Each two series differ only in the label `result`. */
export async function serveTarget(target: Target, address: string): Promise<Served> {
  const name = `${target.stream}_jobs`;
  const lines = Array.from({ length: target.series }, (_, at) => `${name}{shard="${at >> 1}",result="${at % 2}"} 1\n`);
  const scrapes: number[] = [];
  const server = createServer(({ url }, response) => {
    scrapes.push(Date.now());
    response.writeHead(url === "/metrics" ? 200 : 404, { "content-type": "text/plain; version=0.0.4" });
    response.end(`# TYPE ${name} gauge\n${lines.join("")}`);
  });
  await once(server.listen(target.port, address), "listening");
  return { ...target, scrapes };
}

export function pointsDue({ stream, series, scrapes }: Served, config: Config, from: number, to: number): number {
  const jobs = valueAt(config, ["receivers", "prometheus", "config", "scrape_configs"]) as Job[];
  const job = jobs.find((it) => it.job_name === stream);
  const fewest = job === undefined ? 0 : Math.floor((to - from - DISCOVERY_MS) / durationMs(job.scrape_interval));
  return series * Math.max(fewest, scrapes.filter((time) => time >= from && time < to).length);
}
