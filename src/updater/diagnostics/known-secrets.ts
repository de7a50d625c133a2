/** Collects the values that must not appear in a log line that leaves the host. */
import { stat } from "node:fs/promises";
import {
  createRedactor,
  secretsOf,
  secretsOfConfig,
  secretsOfEnvironment,
  type Secret,
} from "../../domain/diagnostics/redact-lines.ts";
import { asWritten, filesOf, referencesOf } from "../../domain/diagnostics/references.ts";
import { LIMITS } from "../../domain/diagnostics/wire.ts";
import { readAsAccount } from "../host/account.ts";
import type { HostDeps } from "../install/install-deps.ts";
import { placesOf, readEffectiveConfig, type HostValues } from "./host-values.ts";

const MAX_FILE_BYTES = 64 * 1024;
const MAX_EARLIER = 5_000;

/** Keeps former values too, because older log lines can contain a secret that has since been rotated or reverted. */
export class KnownSecrets {
  private readonly host: HostDeps;
  private readonly token: () => string;
  private secrets = new Map<string, string>();

  constructor(host: HostDeps, token: () => string) {
    this.host = host;
    this.token = token;
  }

  /** Reads only files that the collector's own configuration refers to, with the collector's rights. */
  async learn(values: HostValues): Promise<void> {
    const config = await readEffectiveConfig(this.host);
    const found = [
      ...secretsOfConfig(config),
      ...secretsOfEnvironment(values.launch.environment ?? {}),
      ...secretsOfEnvironment(values.supervisor ?? {}),
      ...secretsOfEnvironment(values.running ?? {}),
    ];
    for (const file of filesOf(referencesOf(config)).slice(0, LIMITS.files))
      found.push(...(await this.inFile(values, file)));
    this.secrets = new Map([...[...this.secrets].slice(-MAX_EARLIER), ...found]);
  }

  values(): string[] {
    return [...this.secrets.keys()];
  }

  redactor(): (line: string) => string {
    return createRedactor([...this.secrets, ...secretsOf(this.token())]);
  }

  private async inFile(values: HostValues, file: string): Promise<Secret[]> {
    for (const path of placesOf(values, file).toReversed()) {
      const found = await stat(path).catch(() => undefined);
      if (found?.isFile() !== true || found.size === 0 || found.size > MAX_FILE_BYTES) continue;
      const text = await readAsAccount(values.launch, path, this.host.clock);
      if (text !== undefined) return secretsOf(text, asWritten(`file:${file}`));
    }
    return [];
  }
}
