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
  /** Without such a limit, the teams whose fleets it can join. Absent for a sample agent, which can join any. */
  credentialTeams?: readonly string[];
  /** Set if the host has a credential of its own. */
  hostCredential?: string | null;
  /** The fleet that the last plan gave it. */
  plannedFleet?: string | null;
  attributes: Record<string, unknown>;
  /** Absent means live. */
  live?: boolean;
  lastSeenAt?: Date;
  /** Since when it has been a collector with this host name. Null if an earlier release registered it. */
  namedAt?: Date | null;
  /** All collectors with this host name, if there are several. */
  namesakes?: readonly FleetAgent[];
  /** Absent for a sample agent. */
  counting?: CountingFacts;
};
