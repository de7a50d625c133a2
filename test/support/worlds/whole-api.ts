/** The API with all routes, as `myriarchd` assembles it, but without depots or workers. */
import { mkdtemp, rm, writeFile } from "node:fs/promises";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { Client, Connection } from "@temporalio/client";
import { LIMITS } from "../../../src/api/auth/auth.ts";
import { createLogger } from "../../../src/api/http/logger.ts";
import { createPlugins } from "../../../src/server/plugins.ts";
import { parseServerConfig } from "../../../src/domain/config/server-config.ts";
import { CHANNELS } from "../../../src/domain/channels.ts";
import { createListener } from "../../../src/store/listen.ts";
import { createTestApi, TEST_URL, type TestApi } from "./api.ts";
import { createTestDatabase, type TestDatabase } from "../database.ts";
import { ownServices } from "../own-services.ts";

const KEYS = [new TextEncoder().encode("key of this test")];
export const WEBHOOK_SECRET = "secret of the webhook in this test";

/** With `existing`, the API uses that database and the real clock, and `close` leaves the database open. */
export async function createWholeApi(existing?: TestDatabase): Promise<TestApi> {
  const folder = await mkdtemp(join(tmpdir(), "myriarch-whole-"));
  const database = existing ?? (await createTestDatabase());
  const listener = await createListener({
    url: database.url,
    channels: Object.values(CHANNELS),
    onError: () => undefined,
  });
  const connection = Connection.lazy({ address: ownServices().temporalAddress });
  const client = new Client({ connection });
  const settings = await settingsIn(folder);
  const shared = {
    pool: database.pool,
    listener,
    client,
    keys: KEYS,
    hasWorker: async () => true,
    temporalReachable: async () => true,
    close: async () => undefined,
  };
  const plugins = await createPlugins(
    settings,
    shared,
    createLogger({ name: "test", level: "silent" }, process.stdout),
  );
  const controls = {
    control: async () => ({ status: 200 as const, answer: { changed: false, state: "paused", message: "" } }),
  };
  const api = await createTestApi({
    world: { database, controls },
    guarded: () => plugins.guarded,
    ownCredential: plugins.ownCredential,
    notifications: settings.notifications,
    ...(existing !== undefined && { now: () => new Date(), limits: { ...LIMITS, readsPerMinute: 1e6 } }),
  });
  return {
    ...api,
    close: async () => {
      await api.close();
      await listener.close();
      await connection.close();
      if (existing === undefined) await database.drop();
      await rm(folder, { recursive: true, force: true });
    },
  };
}

async function settingsIn(folder: string) {
  const token = join(folder, "token");
  await writeFile(token, "token of depots that there are none of");
  const text = JSON.stringify({
    mode: "development",
    server: { publicUrl: TEST_URL },
    secrets: { keyFile: token },
    gitops: { url: join(folder, "no-repository"), webhookSecret: WEBHOOK_SECRET },
    artifacts: { trustedRootFile: join(folder, "root.json"), stagingDir: join(folder, "staging") },
    depots: { controlTokenFile: token, readTokenFile: token },
  });
  const read = parseServerConfig(text, "server.yaml", { DATABASE_URL: "postgres://nobody@127.0.0.1/none" });
  if (!read.ok) throw new Error(JSON.stringify(read.issues));
  return read.settings;
}
