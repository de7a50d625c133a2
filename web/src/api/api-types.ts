/**
 * What the API answers, from the schemas that check its answers: by type only, nothing of them is loaded. A field that the
 * API does not have does not compile here.
 */
import type { z } from "zod";
import type { agent, agentPage } from "../../../src/domain/rest/agent.ts";
import type { fleet, fleets } from "../../../src/domain/rest/fleet.ts";
import type { gitopsStatus, issue } from "../../../src/domain/rest/gitops.ts";
import type { artifact, depotStatus } from "../../../src/domain/rest/artifact.ts";
import type * as depotRest from "../../../src/domain/rest/depot.ts";
import type { release } from "../../../src/domain/rest/release.ts";
import type { retentionItem, retentionList } from "../../../src/domain/rest/retention.ts";
import type { Problem as ProblemBody } from "../../../src/domain/rest/problem.ts";
import type * as rest from "../../../src/domain/rest/rollout.ts";
import type { me, ready, system } from "../../../src/domain/rest/system.ts";
import type { overview } from "../../../src/domain/rest/overview.ts";
import type * as pages from "../../../src/domain/rest/rollout-pages.ts";

export type { Phase, RolloutState, WaveState } from "../../../src/domain/rollout/phases.ts";
export type { Step } from "../../../src/domain/brand.ts";
export type { ProblemBody };

export type Me = z.output<typeof me>;
export type System = z.output<typeof system>;
export type Readiness = z.output<typeof ready>;
export type Fleet = z.output<typeof fleet>;
export type Fleets = z.output<typeof fleets>;
export type GitStatus = z.output<typeof gitopsStatus>;
export type GitIssue = z.output<typeof issue>;
export type Agent = z.output<typeof agent>;
export type AgentPage = z.output<typeof agentPage>;
export type RolloutSummary = z.output<typeof rest.rolloutSummary>;
export type RolloutPage = z.output<typeof rest.rolloutPage>;
export type Rollout = z.output<typeof rest.rolloutDetail>;
export type Wave = Rollout["waves"][number];
export type Control = Rollout["controls"][number];
export type ControlName = rest.ControlName;
export type ControlAnswer = z.output<typeof rest.controlAnswer>;
export type CauseGroup = Rollout["groups"][number];
export type Counts = RolloutSummary["counts"];
export type Target = z.output<typeof rest.target>;
export type TargetPage = z.output<typeof rest.targetPage>;
export type TargetDetail = z.output<typeof rest.targetDetail>;
export type Attempt = z.output<typeof rest.attempt>;
export type Offer = TargetDetail["offers"][number];
export type Overview = z.output<typeof overview>;
export type ShortRows = z.output<typeof pages.shortRows>;
export type Failures = z.output<typeof pages.failures>;
export type FailureGroup = Failures["groups"][number];
export type RolloutLog = z.output<typeof pages.rolloutLog>;
export type { ReplicationWord } from "../../../src/domain/artifact/replication-word.ts";
export type Artifact = z.output<typeof artifact>;
export type Release = z.output<typeof release>;
export type RetentionItem = z.output<typeof retentionItem>;
export type RetentionList = z.output<typeof retentionList>;
export type DepotList = z.output<typeof depotRest.depotList>;
export type Depot = DepotList["items"][number];
export type DepotExplanation = z.output<typeof depotRest.depotExplanation>;
export type DepotStatus = z.output<typeof depotStatus>;
export type CopyMatrix = z.output<typeof depotRest.copyMatrix>;
export type ReplicationHistory = z.output<typeof depotRest.replicationHistory>;
