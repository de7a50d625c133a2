/**
 * Runs the services of docker-compose.yml as processes, without Docker or root. Commands, variables, mounted files, secrets
 * and health checks are the file's own after one mechanical translation: a path in a container becomes a path in the
 * service's folder, and a port of a service becomes a loopback port.
 */
import { execFile } from "node:child_process";
import { mkdir, readFile, symlink, writeFile } from "node:fs/promises";
import { dirname, join } from "node:path";
import { parseEnv, promisify } from "node:util";
import pg from "pg";
import { SERVER_PROGRAMS } from "../../../scripts/packaging/installation.ts";
import { logTail, within, type Child } from "../../../src/embedded/child.ts";
import { findProcesses, signalProcess } from "../../../src/embedded/processes.ts";
import { ensureTemporal } from "../../../src/embedded/temporal-program.ts";
import { mounts, parseCompose, type ComposeFile, type Service } from "../compose-file.ts";
import { lowPort } from "../low-port.ts";
import { CLONE, killGroup, outputOf, PATIENCE_MS, replaceEach, startAt, type Place } from "../page-steps.ts";
import type { ServiceAddresses } from "../setup/services.ts";

/**
 * Services that are not started, because they need their images or root. The test's own PostgreSQL replaces
 * `postgresql`.
 */
const NOT_STARTED = new Set(["postgresql", "temporal-ui", "depot-disks"]);
/** Without `temporalImages`, the test's own development server replaces these services. */
const TEMPORAL = new Set(["temporal", "temporal-schema"]);
const HOSTNAME = new URL("../processes/container-hostname.ts", import.meta.url).href;
/** Matches the listen addresses in a service's settings. Each is mapped to a free loopback port. */
const LISTENER = /0\.0\.0\.0:(\d+)/g;
const HEALTH_INTERVAL_MS = 2_000;

type Options = {
  /** The folder with docker-compose.yml, `.env` and the mounted files. */
  project: string;
  /** The folder for the services' files and logs. */
  folder: string;
  /** The loopback address of all services. */
  host: string;
  services: ServiceAddresses;
  /**
   * The result of `buildTemporalImages`. If set, Temporal runs on PostgreSQL as the compose file specifies, at its
   * usual ports on `host`.
   */
  temporalImages: string | undefined;
  /** Additional substitutions: external addresses, and each `service:port` whose local port the test has chosen. */
  places: Readonly<Record<string, string>>;
};

export class ComposeEngine {
  readonly running = new Map<string, Child>();
  /** Substitutions that all services share, such as `service:port` to its local address. */
  readonly places: Record<string, string>;
  readonly #options: Options;
  #file: ComposeFile = { services: {}, volumes: {}, secrets: {} };
  #prepared: Promise<void> | undefined;

  constructor(options: Options) {
    this.#options = options;
    const { databaseUrl, temporalAddress } = options.services;
    this.places = { ...options.places, "postgresql:5432": new URL(databaseUrl).host, "temporal:7233": temporalAddress };
    if (options.temporalImages === undefined) return;
    this.places["temporal:7233"] = `${options.host}:7233`;
    this.places["/etc/temporal"] = join(options.temporalImages, "etc/temporal");
  }

  /**
   * Like `docker compose up --wait`: starts the stopped services in dependency order. With `only`, starts just that
   * service.
   */
  async up(only?: string): Promise<void> {
    const variables = parseEnv(await this.#read(".env"));
    this.#file = parseCompose(await this.#read("docker-compose.yml"), variables);
    await (this.#prepared ??= this.#prepare());
    const names = only === undefined ? Object.keys(this.#file.services) : [only];
    for (const name of names) await this.#start(name, only === undefined);
    for (const name of names) await this.#untilHealthy(name);
  }

  /** Like `docker compose exec`: runs a command in the service's environment, and returns its standard output. */
  async exec(name: string, argv: readonly string[]): Promise<string> {
    const [command = "", ...args] = argv.map((word) => this.#translate(name, word));
    const { cwd, env } = this.#place(name);
    return (await promisify(execFile)(command, args, { cwd, env })).stdout;
  }

  /** Like `docker compose kill`: kills all processes of the service. */
  async kill(name: string): Promise<void> {
    const child = this.running.get(name);
    if (child === undefined) throw new Error(`${name} does not run`);
    // The API and the worker have their own process groups. Suspend their parent first, so it cannot restart them.
    child.signal("SIGSTOP");
    const own = `${join(this.#options.folder, name)}/`;
    for (const { pid } of findProcesses((args) => args.some((arg) => arg.startsWith(own))))
      if (pid !== child.pid) signalProcess(pid, "SIGKILL");
    await killGroup(child);
    this.running.delete(name);
  }

  async #prepare(): Promise<void> {
    const bin = join(this.#options.folder, "bin");
    await mkdir(bin, { recursive: true });
    await symlink(process.execPath, join(bin, "node"));
    // Provide the image's commands as scripts that run the source files.
    for (const name of SERVER_PROGRAMS)
      await writeFile(join(bin, name), `#!/bin/sh\nexec node "${CLONE}/src/bin/${name}.ts" "$@"\n`, { mode: 0o755 });
    const { path } = await ensureTemporal(console.error);
    await symlink(path, join(bin, "temporal"));
    await this.#setDatabasePassword();
    for (const name of Object.keys(this.#file.services)) if (this.#isRun(name)) await this.#assignPorts(name);
  }

  #isRun(name: string): boolean {
    return !NOT_STARTED.has(name) && (!TEMPORAL.has(name) || this.#options.temporalImages !== undefined);
  }

  /** Sets the password from the compose file's secret, as the PostgreSQL image does at its first start. */
  async #setDatabasePassword(): Promise<void> {
    const { POSTGRES_USER = "", POSTGRES_PASSWORD_FILE = "" } = this.#service("postgresql").environment;
    const password = (await this.#files("postgresql")).get(POSTGRES_PASSWORD_FILE)?.trim() ?? "";
    const client = new pg.Client({ connectionString: this.#options.services.databaseUrl });
    await client.connect();
    try {
      await client.query(`alter role ${pg.escapeIdentifier(POSTGRES_USER)} password ${pg.escapeLiteral(password)}`);
    } finally {
      await client.end();
    }
  }

  async #assignPorts(name: string): Promise<void> {
    const { networks, environment } = this.#service(name);
    const fixed = networks?.default.ipv4_address;
    const texts = [...(await this.#files(name)).values(), ...Object.values(environment)];
    for (const [, port] of texts.join("\n").matchAll(LISTENER)) {
      const here = (this.places[`${name}:${port}`] ??= `${this.#options.host}:${await lowPort()}`);
      if (fixed !== undefined) this.places[`${fixed}:${port}`] = here;
    }
    // Connections to any loopback address have the source address 127.0.0.1.
    if (fixed !== undefined) this.places[fixed] = "127.0.0.1";
  }

  async #start(name: string, withDependencies: boolean): Promise<void> {
    if (!this.#isRun(name) || this.running.has(name)) return;
    const service = this.#service(name);
    for (const [other, { condition }] of Object.entries(withDependencies ? service.depends_on : {})) {
      await this.#start(other, true);
      const child = this.running.get(other);
      if (condition === "service_healthy") await this.#untilHealthy(other);
      if (condition === "service_completed_successfully" && child !== undefined) await outputOf(child);
    }
    await this.#mount(name);
    const { entrypoint = [], command = [] } = service;
    const argv = [...entrypoint, ...command].map((word) => this.#translate(name, word));
    this.running.set(name, await startAt(this.#place(name), name, argv));
  }

  async #mount(name: string): Promise<void> {
    const root = join(this.#options.folder, name);
    await mkdir(join(root, "tmp"), { recursive: true });
    for (const [source, target] of mounts(this.#service(name)))
      if (source in this.#file.volumes) await mkdir(join(root, target), { recursive: true });
    for (const [target, text] of await this.#files(name)) {
      await mkdir(dirname(join(root, target)), { recursive: true });
      await writeFile(join(root, target), this.#translate(name, text));
    }
  }

  async #untilHealthy(name: string): Promise<void> {
    const [child, check] = [this.running.get(name), this.#service(name).healthcheck?.test.slice(1)];
    if (child === undefined || check === undefined) return;
    const deadline = performance.now() + PATIENCE_MS;
    for (;;) {
      try {
        return void (await this.exec(name, check));
      } catch (cause) {
        const exit = await within(child.exited, HEALTH_INTERVAL_MS);
        if (exit !== undefined || performance.now() > deadline)
          throw new Error(`${name} is not healthy:\n${logTail(child)}`, { cause });
      }
    }
  }

  /** Mounted files and secrets, by their paths in the container. */
  async #files(name: string): Promise<Map<string, string>> {
    const service = this.#service(name);
    const files = new Map<string, string>();
    for (const [source, target] of mounts(service))
      if (!(source in this.#file.volumes)) files.set(target, await this.#read(source));
    for (const secret of service.secrets)
      files.set(`/run/secrets/${secret}`, await readFile(this.#file.secrets[secret]?.file ?? "", "utf8"));
    return files;
  }

  #translate(name: string, text: string): string {
    if (TEMPORAL.has(name)) {
      // The Temporal services take the host and the port as separate values.
      const { hostname, port } = new URL(this.#options.services.databaseUrl);
      const { host } = this.#options;
      const word = { postgresql: hostname, "5432": port, "0.0.0.0": host, "127.0.0.1": host }[text];
      if (word !== undefined) return word;
    }
    const places = { ...this.places };
    for (const path of ["/run/secrets", ...mounts(this.#service(name)).map(([, target]) => target)])
      places[path] = join(this.#options.folder, name, path);
    for (const [address, here] of Object.entries(this.places))
      if (address.startsWith(`${name}:`))
        for (const own of ["0.0.0.0", "127.0.0.1"]) places[address.replace(name, own)] = here;
    return replaceEach(text, places);
  }

  #place(name: string): Place {
    const { folder, temporalImages = folder } = this.#options;
    const { environment, hostname } = this.#service(name);
    const env = {
      PATH: `${join(folder, "bin")}:${join(temporalImages, "bin")}:${process.env["PATH"]}`,
      NODE_COMPILE_CACHE: process.env["NODE_COMPILE_CACHE"],
      HOME: join(folder, name),
      TMPDIR: join(folder, name, "tmp"),
      ...(hostname !== undefined && { HOSTNAME: hostname, NODE_OPTIONS: `--import=${HOSTNAME}` }),
      ...Object.fromEntries(Object.entries(environment).map(([key, value]) => [key, this.#translate(name, value)])),
    };
    return { cwd: CLONE, env, logs: folder };
  }

  #service(name: string): Service {
    const service = this.#file.services[name];
    if (service === undefined) throw new Error(`the compose file has no service ${name}`);
    return service;
  }

  #read(path: string): Promise<string> {
    return readFile(join(this.#options.project, path), "utf8");
  }
}
