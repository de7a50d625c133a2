/** Generates the OpenAPI document of the whole API. Routes are only registered, so no service is needed. */
import { mkdtemp, rm, writeFile } from "node:fs/promises";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { Client, Connection } from "@temporalio/client";
import { buildApi } from "../src/api/app.ts";
import { createLogger } from "../src/api/http/logger.ts";
import { createPlugins } from "../src/server/plugins.ts";
import { parseServerConfig } from "../src/domain/config/server-config.ts";
import { openPool } from "../src/store/database.ts";

/** A placeholder URL. No connection is ever opened. */
const NOWHERE = "postgres://nobody@127.0.0.1:1/none";

/** Returns the OpenAPI document as JSON. Its version is fixed at "0", so that a release alone does not change it. */
export async function describeApi(): Promise<string> {
  const folder = await mkdtemp(join(tmpdir(), "describe-api-"));
  const pool = openPool(NOWHERE, () => undefined);
  const connection = Connection.lazy({ address: "127.0.0.1:1" });
  try {
    const secret = join(folder, "secret");
    await writeFile(secret, "not-a-secret-but-long-enough-for-one\n");
    const settings = settingsWith(folder, secret);
    const log = createLogger({ name: "describe", level: "silent" }, { write: () => undefined });
    const unused = (what: string) => (): never => {
      throw new Error(`${what} is not there for a description`);
    };
    const listener = { on: unused("the listener"), close: async () => undefined };
    const shared = {
      pool,
      listener: listener as never,
      client: new Client({ connection }),
      keys: [new Uint8Array(32)],
      hasWorker: async () => false,
      temporalReachable: async () => false,
      close: async () => undefined,
    };
    const app = await buildApi({
      settings,
      pool,
      hub: { subscribe: unused("the hub"), close: async () => undefined },
      now: () => new Date(),
      keys: shared.keys,
      log,
      version: "0",
      controls: { control: unused("a control") },
      temporal: { reachable: async () => false },
      webDir: folder,
      plugins: await createPlugins(settings, shared, log),
    });
    await app.ready();
    const description = JSON.stringify(app.swagger());
    await app.close();
    return description;
  } finally {
    await connection.close();
    await pool.end();
    await rm(folder, { recursive: true });
  }
}

function settingsWith(folder: string, secret: string) {
  const text = JSON.stringify({
    server: { publicUrl: "http://127.0.0.1:1" },
    secrets: { keyFile: secret },
    database: { url: NOWHERE },
    gitops: { url: "https://git.example.com/fleet.git" },
    depots: { controlTokenFile: secret, readTokenFile: secret },
    artifacts: { trustedRootFile: secret, stagingDir: folder },
    mode: "development",
  });
  const parsed = parseServerConfig(text, "description", {});
  if (!parsed.ok) throw new Error(parsed.issues.map(({ message }) => message).join("; "));
  return parsed.settings;
}

if (import.meta.main) console.log(await describeApi());
