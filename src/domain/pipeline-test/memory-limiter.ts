/** Validates the memory limiter's settings. Tests bypass that processor, so the collector never gets to reject them. */
import { isPlainMap } from "../gitops/parse/plain-json.ts";

/** References are not resolved, because a component that does not run needs no variables. */
export function limiterProblem(written: unknown): string | undefined {
  const settings = written ?? {};
  if (!isPlainMap(settings)) return undefined;
  const isSet = (key: string): boolean => !/^"?0[a-z]*"?$/.test(JSON.stringify(settings[key] ?? 0));
  if (!isSet("check_interval")) return "set check_interval, for example to 1s";
  const limits = ["limit_mib", "limit_percentage"].filter(isSet);
  if (limits.length === 0) return "set limit_mib or limit_percentage";
  const exceeded = limits.find((key) => Number(settings[`spike_${key}`]) >= Number(settings[key]));
  return exceeded && `spike_${exceeded} must be less than ${exceeded}`;
}
