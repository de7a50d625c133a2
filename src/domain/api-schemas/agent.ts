/** API schemas for agents. */
import { z } from "zod";
import { LOG_ACCESS } from "../agents/log-access.ts";
import { AGENT_KINDS } from "../agents/classify.ts";
import { HOST_PROGRAMS, NOTICE_LEVELS } from "../agents/host-programs.ts";
import { REFUSALS } from "../explain/explain-outage.ts";
import { FIRST_INSTALL_STATES } from "../first-install/state.ts";
import { VERDICTS } from "../explain/host-verdict.ts";
import { WALK_STEPS } from "../explain/explain-walk.ts";
import { PHASES, ROLLOUT_STATES } from "../rollout/phases.ts";
import { withoutV } from "../updater/version.ts";
import { openEnum } from "./codes.ts";
import { flag, page, pageQuery, reason, time, timeOrNull, uid } from "./common.ts";
import { groupId } from "./watched.ts";
import { queueLoss } from "./delivery.ts";

export const agent = z.object({
  uid,
  kind: z.enum(AGENT_KINDS),
  kindReason: z.string(),
  watched: z
    .object({ group: groupId.nullable().describe("Its group in the report. Null while the host is offline.") })
    .exactOptional()
    .describe("Present for a watched collector. Whatever its health says, its delivery is unknown."),
  hostName: z.string(),
  serviceName: z.string(),
  version: z.string().describe("The version that the agent reports."),
  os: z.string(),
  arch: z.string(),
  connected: z.boolean(),
  firstSeenAt: time,
  lastSeenAt: time,
  healthy: z.boolean().describe("As the agent reports it. `health` has the server's evaluation."),
  healthySince: timeOrNull,
  healthStatus: z.string(),
  lastError: z.string(),
  remoteConfig: z.object({
    hash: z.string().nullable(),
    status: z.enum(["unset", "applied", "applying", "failed"]),
    error: z.string(),
    state: z
      .enum(["none", "sent", "applying", "applied", "failed", "returned", "unanswered", "incompatible"])
      .describe(
        "`returned`: a configuration failed and the agent runs the previous one. `unanswered`: a " +
          "configuration was sent, but the agent has reported no status for it.",
      ),
    text: z.string(),
    missing: z
      .array(z.string())
      .describe("Components that the desired configuration needs and the collector build lacks."),
    drift: z
      .array(z.string())
      .nullable()
      .describe("Paths where the effective configuration differs from the one sent. Null if not evaluated."),
    sentHash: z.string().nullable(),
    sentAt: timeOrNull,
  }),
  health: z
    .object({ ok: z.boolean(), because: z.string() })
    .describe(
      "Health as evaluated by the server. A collector that does not respond, or whose pipelines are not running, is unhealthy, even if it reports otherwise.",
    ),
  notConfigured: z.boolean().exactOptional().describe("Present while a collector lacks its first configuration."),
  starting: z
    .boolean()
    .exactOptional()
    .describe("Present while a new collector is getting its first configuration, which needs no action."),
  notResponding: z
    .object({ since: time })
    .exactOptional()
    .describe("Present while the collector is reported as healthy, but its updater can no longer read its metrics."),
  notDelivering: z
    .object({ since: time, message: z.string() })
    .exactOptional()
    .describe("Present while an exporter has data and sends none of it."),
  notReceiving: z
    .object({ since: time, message: z.string() })
    .exactOptional()
    .describe("Present while a host that had regular traffic has had none for unusually long."),
  idle: z
    .object({ message: z.string() })
    .exactOptional()
    .describe("Present while a host has no traffic, and that is no reason for an alarm."),
  credential: z
    .object({
      token: z.string().nullable().describe("Name of the enrollment token. Null for a client certificate."),
      hostCredentialId: uid.nullable().describe("Null if the host has no credential of its own."),
      refused: z.enum(REFUSALS).nullable().describe("Why the server refuses this offline agent."),
    })
    .exactOptional(),
  programs: z
    .object({
      updater: z.string().nullable(),
      supervisor: z.string().nullable(),
      notices: z.array(z.object({ program: z.enum(HOST_PROGRAMS), level: z.enum(NOTICE_LEVELS), message: z.string() })),
    })
    .exactOptional()
    .describe("Versions of the host's updater and installed supervisor. Null if not reported."),
  collectorRestarts: z
    .object({ count: z.int(), lastAt: timeOrNull })
    .nullable()
    .describe("Unexpected collector restarts on this host in the last hour. Null if no updater reports them."),
  updater: z
    .object({
      installMethod: z.string().nullable(),
      supervisorService: z.string().nullable(),
      serverEndpoint: z.string().nullable(),
      imageCollectorVersion: z.string().nullable(),
      downloadBase: z.string().describe("Base URL that the updater is given for downloads."),
      package: z
        .object({ status: z.string(), version: z.string(), offeredVersion: z.string(), error: z.string() })
        .nullable(),
    })
    .nullable()
    .describe("Status reported by this updater, or by this collector's updater. Null if there is none."),
  fleet: z.string().nullable().describe("Null if the agent is unassigned. It then keeps its current state."),
  fleetReason: z.string(),
  wants: z.object({
    version: z.string().nullable(),
    configHash: z.string().nullable(),
    renderError: z.string().nullable(),
  }),
  offered: z
    .object({
      kind: z.enum(["package", "config", "withdraw"]),
      version: z.string().nullable(),
      openedAt: time,
      sentAt: timeOrNull,
    })
    .nullable(),
  phase: openEnum(PHASES).nullable().describe("Phase of the agent's open attempt."),
  phaseSince: timeOrNull,
  link: z.object({
    state: z.enum(["none", "linked", "mismatch"]),
    reason: z.string(),
    uid: uid.nullable(),
    updaterConnected: z.boolean().exactOptional().describe("Present on a collector that has a linked updater."),
  }),
  firstInstall: z
    .object({
      state: z.enum(FIRST_INSTALL_STATES),
      message: z.string().describe("One sentence that explains the state."),
      version: z.string().nullable().describe("The collector version to install. Null if none can be determined."),
      since: time,
      failures: z.int().describe("Number of consecutive failed attempts."),
      lastError: z.string().describe("Error of the last failed attempt."),
      retryAt: timeOrNull.describe("When a failed install is offered again."),
    })
    .nullable()
    .describe("Set on the updater of a host that has no collector yet."),
  why: z
    .string()
    .describe("One sentence that explains why the agent is not in its desired state, or confirms that it is."),
});
const facet = z.array(z.object({ value: z.string().nullable(), count: z.int() }));
export const agentPage = page(agent).extend({
  matching: z.int().describe("Number of agents that match the filters, across all pages."),
  facets: z
    .object({ kind: facet, fleet: facet, version: facet, connected: facet, healthy: facet })
    .optional()
    .describe(
      "Number of matching agents per value, for the 100 most frequent values. Present only with `facets=true`.",
    ),
});

export const MAX_RELATED = 20;
const hostLoss = queueLoss
  .exactOptional()
  .describe("Present for 24 hours after a rollout restarted the collector while it had undelivered data in memory.");

export const agentDetail = agent.extend({
  queueLoss: hostLoss,
  attributes: z
    .record(z.string(), z.unknown())
    .describe("The agent's attributes. Values of keys such as `token` or `password` are masked."),
  labels: z.record(z.string(), z.string()).describe("Labels of the agent's credential."),
  unhealthyComponents: z.array(z.string()),
  packageStatus: z.unknown(),
  updateAttempt: z.unknown(),
  logAccess: z
    .enum(LOG_ACCESS)
    .exactOptional()
    .describe(
      "Only for an updater: whether its host's recent logs can be read. `off`: `diagnostics.logs` is not set. `unsupported`: the updater is too old.",
    ),
  connections: z.array(z.object({ at: time, event: z.string(), detail: z.string() })),
  related: z
    .array(agent.pick({ uid: true, kind: true, hostName: true, version: true, connected: true, lastSeenAt: true }))
    .exactOptional()
    .describe(
      `Other agents with the same host name, and updaters that report this collector. At most ${MAX_RELATED}, ` +
        "most recently seen first. Absent if there are none.",
    ),
});

export const AGENT_GROUPS = [
  "unassigned",
  "unmanageable",
  "not_as_wanted",
  "held",
  "drifted",
  "no_collector",
  "hosts",
  "not_delivering",
  "not_receiving",
] as const;
export type AgentGroup = (typeof AGENT_GROUPS)[number];

const walkLine = z.object({ step: z.enum(WALK_STEPS), says: z.string() });
export const explanation = z.object({
  queueLoss: hostLoss,
  uid,
  hostName: z.string(),
  verdict: z.enum(VERDICTS),
  says: z
    .string()
    .describe("One sentence that explains why the agent is not updated, or confirms that it is in its desired state."),
  next: z
    .object({ what: z.string(), at: timeOrNull })
    .nullable()
    .describe("The next automatic step and its time, if known. Null if none is pending."),
  waitsFor: z.enum(["host", "person", "server", "nobody"]),
  todo: z.string().nullable().describe("Suggested action for an operator. Null if none is needed."),
  version: z
    .array(walkLine)
    .describe("Provenance of the running binary: artifact, signer, rollout, commit and Git object."),
  configuration: z
    .array(walkLine)
    .describe("Provenance of the current configuration, back to the Git objects it was rendered from."),
  steps: z
    .array(z.object({ text: z.string(), command: z.string().nullable() }))
    .exactOptional()
    .describe("Present for a watched host: the steps that make it a managed one."),
  update: z
    .object({
      says: z.string().describe("Leaves out trouble in the data flow."),
      outcome: z
        .object({ rollout: z.string(), says: z.string() })
        .exactOptional()
        .describe("Also leaves out why this rollout has stopped or failed."),
    })
    .exactOptional()
    .describe("Shorter forms of `says`, to show beside the host's problems from `GET /status`."),
  because: z.array(z.object({ what: z.string(), why: z.string() })),
});

export const agentAttempts = z.object({
  items: z
    .array(
      z.object({
        fleet: z.string(),
        n: z.int(),
        kind: z.enum(["change", "catch_up"]),
        rolloutState: z.enum(ROLLOUT_STATES),
        commit: z.string(),
        attempt: z.int(),
        direction: z.enum(["forward", "back"]),
        wave: z.int().nullable(),
        phase: z.enum(PHASES),
        since: time,
        offeredAt: timeOrNull,
        finishedAt: timeOrNull,
        fromVersion: z.string().nullable(),
        toVersion: z.string().nullable(),
        changesConfig: z.boolean(),
      }),
    )
    .describe("Open attempts first, then newest first. At most 200."),
});

/** Fits a base64-encoded host name of 255 characters, each of which can take six bytes in JSON. */
const MAX_CURSOR_CHARS = 2_200;
export const agentQuery = pageQuery.extend({
  cursor: z.string().max(MAX_CURSOR_CHARS).optional(),
  kind: z.enum(AGENT_KINDS).optional(),
  fleet: z.string().max(63).optional(),
  unassigned: flag.optional(),
  connected: flag.optional(),
  healthy: flag.optional(),
  version: z.string().max(100).overwrite(withoutV).optional(),
  updaterVersion: z.string().max(100).overwrite(withoutV).optional().describe("A version, or `unknown`."),
  supervisorVersion: z.string().max(100).overwrite(withoutV).optional().describe("A version, or `unknown`."),
  host: z.string().max(255).optional().describe("Substring of the host name."),
  enrollmentTokenId: uid.optional().describe("Only agents that last connected with the enrollment token of this ID."),
  watchedGroup: groupId.optional().describe("Only the hosts of this group of the report on watched collectors."),
  view: z
    .enum(AGENT_GROUPS)
    .optional()
    .describe(
      "`unmanageable`: no linked updater, or an unknown agent kind. `held`: not in the desired state, in a " +
        "blocked fleet. `no_collector`: updaters of hosts that have no collector yet. `hosts`: those updaters " +
        "and all collectors.",
    ),
  perHost: flag
    .optional()
    .describe(
      "Set to true for one row per host. A collector represents its linked updater. During a first install, the " +
        "updater represents an offline collector.",
    ),
  facets: flag.optional().describe("Set to true to include counts per value."),
});
export const deleteBody = z
  .strictObject({
    reason: reason.optional(),
    force: z.boolean().optional().describe("Delete the agent even if its host is connected and being updated."),
  })
  .nullish();
export const deleted = z.object({ uid, hostName: z.string() });
