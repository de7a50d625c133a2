/** The facts about one collector that fleet decisions use. */
import type { CountingFacts } from "../data-flow/services/support.ts";
import type { FleetLimit } from "./fleet-patterns.ts";

/** `credential` is `token:<id>`. */
export type TokenName = { credential: string; name: string };
export type FleetAgent = {
  uid: string;
  hostName: string;
  /** `os` and `arch` use Go's names, such as `linux` and `amd64`. */
  os: string;
  arch: string;
  serviceName: string;
  /** The version that the agent reports, without `v`. */
  version: string;
  /** `token:<id>` or `cert:<subject>`. */
  credential: string;
  /** The enrollment token's name, if the credential is a token. An inventory entry can be pinned to this name. */
  credentialName?: string;
  /** The tokens that its enrollment token replaced, through any number of rotations. */
  earlierTokens?: readonly TokenName[];
  credentialLabels: Record<string, string>;
  /** The fleets that its enrollment token or client certificate is limited to. */
  credentialFleets?: FleetLimit;
  attributes: Record<string, unknown>;
  /** Absent means live. Only live agents can contest a host name. */
  live?: boolean;
  /** Absent for a sample agent. */
  counting?: CountingFacts;
};
