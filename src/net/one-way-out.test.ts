/** An HTTP client that is built outside this folder would ignore the proxy. */
import { globSync, readFileSync } from "node:fs";
import { join } from "node:path";
import { expect, test } from "vitest";

const SOURCE = join(import.meta.dirname, "..");
const EXEMPT = /^(net|sim|demo|embedded)\/|\.test\.ts$|\/generated\//;
const OWN_CLIENT = [
  /\bnew (\w+\.)?(Proxy|EnvHttpProxy|Retry)?Agent\(|\bnew WebSocket\(/,
  /import \{[^}]*(?<!type )\b(\w*Agent|\w*Pool|Client|fetch)\b[^}]*\} from "undici"/,
  /import (\* as \w+|\w+|\{[^}]*(?<!type )\b(Agent|request|get|connect)\b[^}]*\}) from "node:http[s2]?"/,
];

test("only these files build an HTTP client; all others use createDispatcher or createProxyAgent", () => {
  const found: string[] = [];
  for (const file of globSync("**/*.ts", { cwd: SOURCE })) {
    if (EXEMPT.test(file)) continue;
    const text = readFileSync(join(SOURCE, file), "utf8");
    if (OWN_CLIENT.some((pattern) => pattern.test(text))) found.push(file);
  }
  expect(found.toSorted()).toEqual([
    "api/routes/temporal-ui.ts", // the Temporal UI beside the server is reached directly
    "cli/pipeline-test/loopback.ts", // sends to its own collector
    "depot/client.ts", // depots are reached directly
    "protocol/agent-client.ts", // is given its agent
    "standalone/programs.ts", // probes its own child processes
    "updater/container/relay.ts", // calls createProxyAgent
    "updater/credential/call-server.ts", // calls createProxyAgent
    "updater/data-flow/scrape.ts", // reads this host's collector
    "updater/enroll/probe-server.ts", // calls createProxyAgent
    "updater/install/health.ts", // probes this host
  ]);
});
