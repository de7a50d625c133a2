/** Makes a scenario's hosts count by service, and receives their counts. Times are epoch milliseconds. */
import { once } from "node:events";
import { createServer } from "node:http";
import { isDeepStrictEqual } from "node:util";
import { arrivalsIn } from "../../../src/domain/data-flow/services/arrivals.ts";
import { withCounting } from "../../../src/domain/data-flow/services/render.ts";
import type { RecordedCounts } from "../recording.ts";
import { onBody } from "./backend.ts";
import type { Base, Config } from "./scenario.ts";

const PORT = 8890;

export const rendered = ({ countsServices }: Pick<Base, "countsServices">, config: Config): Config =>
  countsServices ? withCounting(config, { attributes: [], endpoint: `http://127.0.0.1:${PORT}` }) : config;

/** Listens until the process ends, and adds each request to the returned object. */
export async function receiveCounts(address: string): Promise<RecordedCounts> {
  const { keys, requests }: RecordedCounts = { keys: [], requests: [] };
  const server = createServer({ keepAliveTimeout: 120_000 }, (request, response) =>
    onBody(request, (body) => {
      const counts: Record<number, number> = {};
      for (const { signal, exporters, name, count } of arrivalsIn(body, [])) {
        const key = { signal, exporters, name };
        const known = keys.findIndex((it) => it.name === name && isDeepStrictEqual(it, key));
        const at = known < 0 ? keys.push(key) - 1 : known;
        counts[at] = (counts[at] ?? 0) + count;
      }
      requests.push({ atMs: Date.now(), counts });
      response.end();
    }),
  );
  await once(server.listen(PORT, address), "listening");
  return { keys, requests };
}
