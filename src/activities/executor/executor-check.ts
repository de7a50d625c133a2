/**
 * Checks whether a fleet's executor may be used. Git contains no secrets: the server configuration decides which
 * secrets executors may use and where each may be sent. If it does not allow an executor, the fleet's hosts wait.
 */
import type { Secret } from "../../domain/config/secret.ts";
import { isFailure } from "../../domain/errors.ts";
import { carrierOf, secretNameOf, type FleetExecutor, type JobSpec } from "../../domain/executor/executors.ts";
import { whySecretRefused, type SecretRules } from "../../domain/gitops/checks/check-secret-names.ts";

export type ExecutorCheckDeps = { rules: SecretRules; secretOf: (secret: Secret) => Promise<string> };
export type ExecutorCheck = {
  /** Why the executor is unusable, or null. The message names the secret and the fix, never the value. */
  whyUnusable: (executor: FleetExecutor) => Promise<string | null>;
  /** Returns the job's secret, or the reason why it cannot be read or may not be sent to the job's URL. */
  readJobSecret: (job: JobSpec) => Promise<{ secret: string } | { because: string }>;
};

export function createExecutorCheck({ rules, secretOf }: ExecutorCheckDeps): ExecutorCheck {
  const readJobSecret: ExecutorCheck["readJobSecret"] = async (job) => {
    const refused = whySecretRefused(job, rules);
    if (refused !== undefined) return { because: refused };
    const { kind, name } = secretNameOf(job);
    try {
      return { secret: await secretOf(kind === "env" ? { kind, name } : { kind, path: name }) };
    } catch (error) {
      if (isFailure(error)) return { because: error.message };
      throw error;
    }
  };
  return {
    readJobSecret,
    whyUnusable: async (executor) => {
      const carrier = carrierOf(executor);
      if (carrier.kind === "updater") return null;
      if (carrier.kind === "none") return carrier.because;
      const read = await readJobSecret(carrier.job);
      return "because" in read ? read.because : null;
    },
  };
}

/** The check for a worker without configured secrets, which can use only the updater. */
export const NO_SECRETS_ALLOWED: ExecutorCheck = createExecutorCheck({
  rules: [],
  secretOf: () => Promise.reject(new Error("no rule allows a secret")),
});
