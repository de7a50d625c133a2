/** `myriarchd doctor`: tries each dependency of the server, changes nothing, and says what to fix. */
import type { ServerSettings } from "../../domain/config/server-config.ts";
import { redact, skipped, type Finding } from "../../domain/doctor/findings.ts";
import type { RegisteredDepots } from "../../store/inspect-database.ts";
import { analysisChecks } from "./analysis.ts";
import { runCheck, type Check } from "./check.ts";
import { commitStatusChecks } from "./commit-status.ts";
import { databaseCheck, listenCheck } from "./database.ts";
import { depotChecks } from "./depots.ts";
import { gitCheck } from "./git.ts";
import { foldersCheck, readSecrets, secretsCheck } from "./machine.ts";
import { releaseChecks } from "./releases.ts";
import { signInCheck } from "./sign-in.ts";
import { namespaceCheck, searchAttributesCheck } from "./temporal.ts";
import type { Role } from "../supervise.ts";
import { ONLY_FOR, secretsFor } from "./role.ts";
import { certificateCheck } from "./certificate.ts";
import { disksCheck } from "./disks.ts";
import { restoreCheck } from "./restore.ts";
import { urlsCheck } from "./urls.ts";
import { expiryCheck } from "./expiry.ts";

export type DoctorOptions = {
  /** Timeout per check. */
  timeoutMs: number;
  /** The checks to skip, by full name or first word. */
  skip: readonly string[];
  /** If undefined, the checks of both roles run. */
  role?: Role | undefined;
};

/** Independent checks run side by side. No finding contains a secret. */
export async function examine(settings: ServerSettings, { timeoutMs, skip, role }: DoctorOptions): Promise<Finding[]> {
  const run = async (check: Check): Promise<Finding> => {
    if (skip.some((name) => check.name === name || check.name.startsWith(`${name} `)))
      return { check: check.name, ...skipped("by --skip") };
    const owner = ONLY_FOR[check.name.replace(/ .*/s, "")];
    if (role !== undefined && owner !== undefined && owner !== role)
      return { check: check.name, ...skipped(`only the ${owner} role needs it; run doctor there too`) };
    return runCheck(check, timeoutMs);
  };
  /**
   * Runs `second` only if `first` passed or warned. Both check the same system, so it would only repeat the failure.
   */
  const inTurn = async (first: Check, second: Check): Promise<Finding[]> => {
    const found = await run(first);
    if (found.status === "ok" || found.status === "warning") return [found, await run(second)];
    return [found, { check: second.name, ...skipped(`it needs the check ${first.name}`) }];
  };
  const secrets = await readSecrets(secretsFor(settings, role), timeoutMs);
  let registered: RegisteredDepots | undefined;
  const database = inTurn(
    databaseCheck(settings, (depots) => (registered = depots)),
    listenCheck(settings),
  );
  const findings = await Promise.all([
    ...[secretsCheck(secrets), foldersCheck(settings, role), certificateCheck(settings)].map(run),
    database,
    database.then(() => run(urlsCheck(settings, registered !== undefined))),
    database.then(() => run(restoreCheck(settings, registered !== undefined))),
    database.then(() => run(disksCheck(settings, role, registered !== undefined))),
    database.then(() => run(expiryCheck(settings, registered !== undefined))),
    inTurn(namespaceCheck(settings), searchAttributesCheck(settings)),
    ...[gitCheck(settings), ...releaseChecks(settings), signInCheck(settings), ...analysisChecks(settings)].map(run),
    ...commitStatusChecks(settings).map(run),
    database.then(() => Promise.all(depotChecks(settings, registered).map(run))),
  ]);
  return findings.flat().map((finding) => redact(finding, secrets.texts));
}
