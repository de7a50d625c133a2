/** The facts about one collector that fleet decisions use. */
import type { FleetLimit } from "./fleet-patterns.ts";
export type FleetAgent = {
  uid: string;
  hostName: string;
  /** Go's names: `linux`, `amd64`. */
  os: string;
  arch: string;
  serviceName: string;
  /** The version that the agent reports, without `v`. */
  version: string;
  /** `token:<id>` or `cert:<subject>`. */
  credential: string;
  /** Name of the enrollment token, when the credential is one: an inventory entry may pin it. */
  credentialName?: string;
  credentialLabels: Record<string, string>;
  /** The fleets that its enrollment token or client certificate is limited to. */
  credentialFleets?: FleetLimit;
  attributes: Record<string, unknown>;
  /** Absent means live. Only live agents can contest a host name. */
  live?: boolean;
};
