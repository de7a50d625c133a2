/**
 * Scripted faults. In a scenario they are entries of a group; on the command line one is
 * `<host pattern>:<kind>[@<step>][=<version>]`, for example `sim-0003:fail@verifying` or `sim-*:silent=0.162.0`.
 */
import { STEPS, type FailureClass, type Step } from "../domain/brand.ts";
import { normalizeVersion } from "../domain/updater/version.ts";

/** The fault kinds, with their `--help` descriptions. */
export const FAULT_KINDS = {
  fail: "The update fails at the step after @ (default: verifying), and is rolled back if the collector was stopped",
  rolled_back: "The new version is unhealthy, and the host rolls back",
  rollback_failed: "Like rolled_back, but the rollback fails too",
  offline: "The host never connects",
  vanish: "The host goes offline for good when it receives an offer",
  silent: "The host stays connected but never reports on the offer",
  unhealthy: "The update succeeds, then the collector stays unhealthy",
  crash_loop: "The update succeeds, then the collector keeps restarting",
  flapping: "The collector repeatedly turns unhealthy for a moment",
  config_failed: "A remote configuration ends FAILED, and the collector stays down until it gets another one",
  config_rolled_back: "A remote configuration ends FAILED, then the previous one is APPLIED again",
  config_slow: "A remote configuration stays APPLYING for a while",
  exporter_unreachable: "The collector is healthy, but sends nothing and its queue grows (needs traffic)",
  exporter_rejected: "The collector is healthy, but the backend rejects all of its data (needs traffic)",
  filter_drops_all: "The collector is healthy, but a filter drops all of its data (needs traffic)",
  clone: "The host starts with the instance UIDs of its group's first host, like a cloned machine",
} as const;
export type FaultKind = keyof typeof FAULT_KINDS;
export const FAULT_NAMES = Object.keys(FAULT_KINDS) as [FaultKind, ...FaultKind[]];

export type Fault = {
  hosts: RegExp;
  /** The fraction of the matching hosts that have the fault, from 0 to 1. */
  share: number;
  kind: FaultKind;
  step: Step | undefined;
  /** Overrides the step's default failure class. */
  failureClass: FailureClass | undefined;
  version: string | undefined;
  /** Restricts a data flow fault, which then applies only while the running configuration contains this text. */
  config?: string | undefined;
  /** The fault skips a host's first `skip` attempts or configurations, then affects the next `times`. */
  skip: number;
  times: number;
  everyMs: number | undefined;
  forMs: number | undefined;
};

export const ANY_HOST = /^/;
export const PLAIN_FAULT = {
  hosts: ANY_HOST,
  share: 1,
  step: undefined,
  failureClass: undefined,
  version: undefined,
  skip: 0,
  times: Number.POSITIVE_INFINITY,
  everyMs: undefined,
  forMs: undefined,
} as const satisfies Partial<Fault>;

/** Throws a TypeError that says what is wrong with the text. */
export function parseFault(text: string): Fault {
  const match = /^([\w*?.-]+):(\w+)(?:@(\w+))?(?:=(\S+))?$/.exec(text);
  if (match === null) throw new TypeError(`${text}: expected <host pattern>:<kind>[@<step>][=<version>]`);
  const [, pattern = "", kind = "", step, versionText] = match;
  if (!Object.hasOwn(FAULT_KINDS, kind))
    throw new TypeError(`${text}: unknown fault ${kind}; use one of ${FAULT_NAMES.join(", ")}`);
  if (step !== undefined && !(STEPS as readonly string[]).includes(step))
    throw new TypeError(`${text}: unknown step ${step}`);
  const version = versionText === undefined ? undefined : normalizeVersion(versionText);
  if (versionText !== undefined && version === undefined)
    throw new TypeError(`${text}: invalid version ${versionText}`);
  return {
    ...PLAIN_FAULT,
    hosts: globOf(pattern),
    kind: kind as FaultKind,
    step: step as Step | undefined,
    version,
  };
}

const globOf = (pattern: string): RegExp =>
  new RegExp(`^${pattern.replaceAll(".", "\\.").replaceAll("*", ".*").replaceAll("?", ".")}$`);

export type Occasion = {
  /** The offered or running version, for faults that are restricted to one version. */
  version?: string | undefined;
  /** The number of the attempt or configuration on this host, from 1. */
  n?: number;
};

/** The host's first fault of one of `kinds` that applies now. */
export const faultFor = <K extends FaultKind>(
  faults: readonly Fault[],
  kinds: readonly K[],
  { version, n }: Occasion = {},
): (Fault & { kind: K }) | undefined =>
  faults.find(
    (fault): fault is Fault & { kind: K } =>
      (kinds as readonly FaultKind[]).includes(fault.kind) &&
      (fault.version === undefined || fault.version === version) &&
      (n === undefined || (n > fault.skip && n <= fault.skip + fault.times)),
  );
