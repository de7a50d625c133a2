/** What a change has done to one service's signal on one host. Stored as JSON with the host's check. */
import type { Allowance } from "../gate/flow-policy.ts";
import type { Signal } from "../summary.ts";

/**
 * Worst first. `unnamed`: data without a name, or with a new one, has taken its place. `fell`: it sends far less than the change may drop.
 * `awaited`: its silence is still normal. `unknown`: it was not seen, and the change is not blamed. `moved`: other hosts
 * have gained it. `ended`: it is silent on unchanged hosts too.
 */
export const SERVICE_STATES = [
  "silent",
  "unnamed",
  "fell",
  "accepted",
  "awaited",
  "unknown",
  "moved",
  "ended",
  "delivered",
] as const;
export type ServiceState = (typeof SERVICE_STATES)[number];

export type ServiceResult = {
  signal: Signal;
  name: string;
  state: ServiceState;
  /** Items per second. Null if the host did not count then. */
  before: number | null;
  after: number | null;
  /** Set if other exporters still get the service. */
  exporter?: string;
  /** For a loss. `count`: the collector's own counts show where the items went. `host`: other changed hosts deliver it. */
  basis?: "count" | "silence" | "host";
  /** For a loss: the share that accepting it allows. */
  drop?: number;
  /** It has arrived in full with the change, so its amount is no longer compared. */
  isConfirmed?: true;
  /** Neither its pauses nor a batch explain its lower rate. */
  isLess?: true;
  /** See `hasShifted`. */
  isShifted?: true;
  /** For a loss: the host's input has changed too, and other hosts have gained the service, but no move is proved. */
  mayHaveLeft?: true;
  /** It has moved to other hosts at some time since the change. */
  wasAway?: true;
  /** Since when the check knows that no other host has it either. See `vanishedServices`. */
  goneMs?: number;
  /** When it last sent before that. */
  seenMs?: number;
  /** After that loss, it sends again through a host that proves nothing. */
  isBack?: boolean;
};

export const serviceKey = ({ signal, name }: Pick<ServiceResult, "signal" | "name">): string =>
  `service ${signal} ${name}`;

export const isServiceKey = (key: string): boolean => key.startsWith("service ");

/** The losses that a user must accept by name. */
export const lostOf = (results: readonly ServiceResult[] = []): ServiceResult[] =>
  results.filter(({ basis }) => basis === "count" || basis === "silence");

export const allowanceOf = ({ signal, name, drop = 1 }: ServiceResult): Allowance => ({
  of: "service",
  signal,
  component: name,
  drop,
});

export const servicesIn = (allowances: readonly Allowance[]): string[] =>
  [...new Set(allowances.flatMap(({ of, component = "" }) => (of === "service" ? component : [])))].toSorted();

export const worstFirst = (a: Pick<ServiceResult, "state">, b: Pick<ServiceResult, "state">): number =>
  SERVICE_STATES.indexOf(a.state) - SERVICE_STATES.indexOf(b.state);
