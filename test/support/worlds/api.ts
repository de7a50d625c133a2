/** The server's HTTP API on its own database, with one token per role. No port is opened: tests use `inject`. */
import { fileURLToPath } from "node:url";
import type { FastifyInstance, FastifyPluginAsync } from "fastify";
import { buildApi, type ApiDeps } from "../../../src/api/app.ts";
import { createEventHub, type EventHub } from "../../../src/api/observe/event-hub.ts";
import { createLogger } from "../../../src/api/http/logger.ts";
import { createKeptStops, type KeptStops } from "../../../src/api/stops/kept-stops.ts";
import { CHANNELS } from "../../../src/domain/channels.ts";
import { resolveGitLinks } from "../../../src/domain/config/git-web.ts";
import type { Role } from "../../../src/domain/access/roles.ts";
import type { Pool } from "../../../src/store/database.ts";
import { createListener } from "../../../src/store/listen.ts";
import { createApiToken } from "../../../src/store/auth/tokens.ts";
import { createTestDatabase, type TestDatabase } from "../database.ts";
import type { Presence } from "../../../src/api/stops/presence.ts";

export const TEST_URL = "http://fleet.example.com";
export const TEST_REPOSITORY = "https://git.example.com/ops/fleet";
type ControlCall = { fleet: string; n: number; control: string; input: unknown; principal: string; key: string };
export type TestApi = {
  app: FastifyInstance;
  database: TestDatabase;
  hub: EventHub;
  keptStops: KeptStops;
  /** `authorization` headers by role. */
  as: Record<Role, { authorization: string }>;
  tokens: Record<Role, string>;
  log: string[];
  /** The controls received so far. `answerControl` sets the response. */
  calls: ControlCall[];
  answerControl: (next: ApiDeps["controls"]["control"]) => void;
  /** The control handler, for sharing with a second server on the same database. */
  control: ApiDeps["controls"]["control"];
  temporalReachable: (value: boolean) => void;
  clock: { now: Date };
  close(): Promise<void>;
};

type Options = {
  presence?: Presence;
  /** Abort this signal to simulate the start of a shutdown. */
  ending?: AbortSignal;
  guarded?: (pool: Pool) => FastifyPluginAsync[];
  ownCredential?: FastifyPluginAsync[];
  /** An existing database and controls to use. Closing this API leaves them open. */
  world?: { database: TestDatabase; controls: ApiDeps["controls"] };
  /** PostgreSQL to use when the project's global set-up starts none. */
  serverUrl?: string;
  /** The notification settings, with their receivers. */
  notifications?: ApiDeps["settings"]["notifications"];
  /** Default: a repository at `TEST_REPOSITORY`, and no artifact settings. */
  settings?: Pick<ApiDeps["settings"], "gitops" | "artifacts">;
  /** Defaults to `TEST_URL`. */
  publicUrl?: string;
  identity?: ApiDeps["identity"];
  /** False skips token creation, for a second API on the same database. */
  tokens?: boolean;
  mode?: ApiDeps["settings"]["mode"];
  limits?: ApiDeps["limits"];
  /** Default: a clock that stands still until a test moves it. */
  now?: () => Date;
};

export async function createTestApi(options: Options = {}): Promise<TestApi> {
  const { world } = options;
  const database = world?.database ?? (await createTestDatabase(options.serverUrl));
  const { pool } = database;
  const log: string[] = [];
  const calls: ControlCall[] = [];
  const clock = { now: new Date("2026-11-29T02:14:07.123Z") };
  let reachable = true;
  let answer: ApiDeps["controls"]["control"] =
    world !== undefined
      ? (...call) => world.controls.control(...call)
      : async (_fleet, _n, control) => ({
          status: 200,
          answer: { changed: true, state: "paused", message: `${control} taken` },
        });
  const onError = (error: Error): void => void log.push(JSON.stringify({ listener: error.message }));
  const listener = await createListener({ url: database.url, channels: Object.values(CHANNELS), onError });
  const now = options.now ?? ((): Date => clock.now);
  const hub = await createEventHub({ pool, listener, now, onError });
  const control: ApiDeps["controls"]["control"] = async (fleet, n, control, input, principal, key, signIn) => {
    calls.push({ fleet, n, control, input, principal, key });
    return answer(fleet, n, control, input, principal, key, signIn);
  };
  const logger = createLogger({ name: "test", level: "debug" }, { write: (line: string) => void log.push(line) });
  const keptStops = createKeptStops(logger, options.presence, 50);
  const app = await buildApi({
    settings: {
      mode: options.mode ?? "development",
      server: { listen: { host: "127.0.0.1", port: 0 }, publicUrl: options.publicUrl ?? TEST_URL, trustedProxies: [] },
      auth: { apiTokens: true },
      temporal: { uiUrl: "http://127.0.0.1:8233", namespace: "default" },
      gitops: resolveGitLinks(TEST_REPOSITORY, { kind: "github" }),
      ...options.settings,
      ...(options.notifications !== undefined && { notifications: options.notifications }),
    },
    pool,
    hub,
    now,
    keys: [new TextEncoder().encode("key of this test")],
    log: logger,
    version: "0.0.0-test",
    controls: { control },
    keptStops,
    temporal: { reachable: async () => reachable },
    webDir: fileURLToPath(new URL("../../../web/dist", import.meta.url)),
    identity: options.identity,
    limits: options.limits,
    ...(options.ending !== undefined && { ending: options.ending }),
    plugins: { guarded: options.guarded?.(pool) ?? [], ownCredential: options.ownCredential ?? [], root: [] },
  });
  const tokens = { viewer: "", operator: "", admin: "" };
  for (const role of options.tokens === false ? [] : (["viewer", "operator", "admin"] as const)) {
    const made = await createApiToken(pool, {
      name: `test-${role}`,
      owner: `${role}-owner`,
      role,
      createdBy: "test",
      expiresAt: null,
      at: clock.now,
    });
    tokens[role] = made?.token ?? "";
  }
  const bearer = (role: Role) => ({ authorization: `Bearer ${tokens[role]}` });
  return {
    app,
    database,
    hub,
    keptStops,
    tokens,
    as: { viewer: bearer("viewer"), operator: bearer("operator"), admin: bearer("admin") },
    log,
    calls,
    control,
    clock,
    answerControl: (next) => void (answer = next),
    temporalReachable: (value) => void (reachable = value),
    close: async () => {
      await app.close();
      await hub.close();
      await listener.close();
      if (world === undefined) await database.drop();
    },
  };
}
