/** Starts PostgreSQL and Temporal for one data folder, or uses the external servers that environment variables name. */
import { openDataFolder, type DataFolder } from "./data-folder.ts";
import { keepRunning, type Running, type Server } from "./keep-running.ts";
import { startPostgres, type Postgres } from "./postgres.ts";
import type { WantedMajor } from "./postgres-program.ts";
import { startTemporal, type Temporal } from "./temporal.ts";
import { together } from "./together.ts";

export type Services = {
  /** The locked data folder, with its real path and saved ports. */
  folder: DataFolder;
  databaseUrl: string;
  temporalAddress: string;
  /** Undefined for an external Temporal, whose UI address is unknown. */
  temporalUiUrl: string | undefined;
  /** One line per service, with its address, version and source. Contains no secrets. */
  describe(): string[];
  /** Stops the embedded servers, Temporal before PostgreSQL, and unlocks the folder. */
  stop(): Promise<void>;
};

export type ServicesOptions = {
  dataDir: string;
  log: (line: string) => void;
  env?: NodeJS.ProcessEnv;
  postgresSettings?: Readonly<Record<string, string>>;
  postgresMajor?: WantedMajor | undefined;
  temporalSettings?: readonly string[];
  /** Aborts the start. */
  signal?: AbortSignal | undefined;
};

/** Starts both servers concurrently. A server that `DATABASE_URL` or `TEMPORAL_ADDRESS` names is not started. */
export async function startServices(options: ServicesOptions): Promise<Services> {
  const { log, env = process.env } = options;
  const folder = await openDataFolder(options.dataDir, log);
  const external = { database: env["DATABASE_URL"] || undefined, temporal: env["TEMPORAL_ADDRESS"] || undefined };
  const shared = { dataDir: folder.path, ports: folder.ports, log };
  let postgres: Running<Postgres> | undefined;
  let temporal: Running<Temporal> | undefined;
  const end = async (name: string, running: Running<Server> | undefined): Promise<void> => {
    if (running === undefined) return;
    await running.stop();
    log(`${name} ended`);
  };
  const stop = async (): Promise<void> => {
    try {
      await end("Temporal", temporal);
      await end("PostgreSQL", postgres);
    } finally {
      folder.release();
    }
  };
  const { postgresSettings: settings = {}, postgresMajor: major } = options;
  await together(
    [
      async (signal) => {
        if (external.database === undefined)
          postgres = await keepRunning("PostgreSQL", () => startPostgres({ ...shared, settings, major, signal }), log);
      },
      async (signal) => {
        if (external.temporal === undefined)
          temporal = await keepRunning(
            "Temporal",
            () => startTemporal({ ...shared, settings: options.temporalSettings, signal }),
            log,
          );
      },
    ],
    options.signal,
  ).catch(async (error: unknown) => {
    await stop();
    throw error;
  });
  return {
    folder,
    databaseUrl: external.database ?? started(postgres?.current()).url,
    temporalAddress: external.temporal ?? started(temporal?.current()).address,
    temporalUiUrl: temporal?.current().uiUrl,
    describe: () => [describePostgres(postgres?.current()), describeTemporal(temporal?.current(), external.temporal)],
    stop,
  };
}

export const describePostgres = (postgres: Postgres | undefined): string =>
  postgres === undefined
    ? "PostgreSQL: external (DATABASE_URL)"
    : `PostgreSQL: 127.0.0.1:${postgres.port} (${postgres.program.version}, from ${postgres.program.source})`;

export function describeTemporal(temporal: Temporal | undefined, external?: string): string {
  if (temporal === undefined) return `Temporal: ${external ?? ""} (TEMPORAL_ADDRESS)`;
  const { address, uiUrl, program } = temporal;
  // conda-forge's build does not know its own version, only the server's.
  const version = /Server ([\d.]+)/.exec(program.version)?.[1] ?? program.version;
  return `Temporal: ${address}${uiUrl === undefined ? "" : `, UI ${uiUrl}`} (${version}, from ${program.source})`;
}

function started<T>(value: T | undefined): T {
  if (value === undefined) throw new Error("a service that is not external was not started");
  return value;
}
