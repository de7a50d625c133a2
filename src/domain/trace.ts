/** Which commit a piece of work belongs to. No trace context is passed around: all ids are derived (docs/adr/0018). */
import { z } from "zod";

/** A commit, or a rollout or release whose commit can be looked up in the rollout's row. */
export type Subject = { commit: string } | { fleet: string; n: number } | { distribution: string; version: string };

/** A finished piece of work, which is recorded as one span. */
export type Work = {
  name: string;
  kind: "server" | "internal";
  subject: Subject;
  startMs: number;
  endMs: number;
  attributes: Record<string, string | number>;
  /** Set for a span that others refer to: `ROOT`, or a workflow's run id. */
  key?: string;
  /** The key of the parent span; default `ROOT`. */
  parent?: string | undefined;
  /** The type or code of the error, if the work failed. Never the message, which may quote a configuration. */
  error?: string | undefined;
};
export type RecordWork = (work: Work) => void;

/** The key of the span that stands for the commit itself. */
export const ROOT = "commit";

/** SHA-1 or SHA-256. Forges send zeros for a deleted branch. */
const commit = z.string().regex(/^(?!0{32})([0-9a-f]{40}|[0-9a-f]{64})$/);
const named = z.union([z.object({ fleet: z.string(), n: z.int32() }), z.object({ commit })]);
const rest = z.unknown();
const cloudChange = z.object({ new: z.object({ target: z.object({ hash: commit }) }) });
/**
 * Extracts the commit from a push event of GitHub or GitLab, Bitbucket Cloud, Bitbucket Data Center, or Azure DevOps.
 * If several refs were pushed, the first is used.
 */
const push = z.union([
  z.object({ after: commit }).transform((it) => it.after),
  z
    .object({ push: z.object({ changes: z.tuple([cloudChange], rest) }) })
    .transform((it) => it.push.changes[0].new.target.hash),
  z.object({ changes: z.tuple([z.object({ toHash: commit })], rest) }).transform((it) => it.changes[0].toHash),
  z
    .object({ resource: z.object({ refUpdates: z.tuple([z.object({ newObjectId: commit })], rest) }) })
    .transform((it) => it.resource.refUpdates[0].newObjectId),
]);
const fetched = z.object({ commit, unchanged: z.literal(false) });
const planned = z.object({ commit, created: z.array(z.unknown()), superseded: z.array(z.unknown()) });

/** The rollout or commit that an activity's input or a route's parameters name. */
export const subjectIn = (input: unknown): Subject | undefined => named.safeParse(input).data;

/** The new head in a push event. */
export function subjectOfPush(payload: unknown): Subject | undefined {
  const { data } = push.safeParse(payload);
  return data === undefined ? undefined : { commit: data };
}

/** The trace subject of rollouts, waves and artifact fetches. Other workflows serve many commits and have no span. */
export function subjectOfWorkflow(workflowId: string): Subject | undefined {
  const [kind, name = "", which = ""] = workflowId.split("/");
  if (kind === "rollout") return subjectIn({ fleet: name, n: Number(which) });
  return kind === "artifact-fetch" ? { distribution: name, version: which } : undefined;
}

/** The trace subject of a fetch or a plan that found something new. Idle rounds would make a trace grow for ever. */
export function subjectOfResult(result: unknown): Subject | undefined {
  const plan = planned.safeParse(result).data;
  const news = plan && plan.created.length + plan.superseded.length > 0 ? plan : fetched.safeParse(result).data;
  return news && { commit: news.commit };
}
