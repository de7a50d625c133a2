/** What runs on a host, read from the host itself rather than from any report. */
import { parse } from "yaml";
import type { Host } from "./host.ts";
import { until } from "./server.ts";

export type Running = { pid: string; version: string; processors: string[] };

const DESCRIBE = `pid=$(pgrep --newest --full '^/opt/otelcol/current/otelcol-contrib --config')
curl -fsS --output /dev/null http://127.0.0.1:8888/metrics
echo "$pid $("/proc/$pid/exe" --version)"
cat /var/lib/opampsupervisor/effective.yaml`;

/** Waits until a collector process has started its service. */
export const running = (host: Host): Promise<Running> =>
  until(`a collector runs on ${host.name}`, async () => {
    const { code, stdout } = await host.exec(DESCRIBE);
    const [, pid, version, config] = /^(\d+) otelcol-contrib version (\S+)\n(.*)$/s.exec(stdout) ?? [];
    if (code !== 0 || pid === undefined || version === undefined || config === undefined) return undefined;
    const { processors } = parse(config) as { processors?: object };
    return { pid, version, processors: Object.keys(processors ?? {}) };
  });

/** Waits until the updater has started this version and is checking its health. */
export const healthCheckOf = (host: Host, version: string): Promise<string> =>
  host.run(`timeout 240 sh -c 'until
    [ -e /var/lib/myriarch-updater/journal.json ] && [ "$(readlink /opt/otelcol/current)" = versions/${version} ] &&
      systemctl is-active --quiet opampsupervisor
  do sleep 0.2; done'`);
