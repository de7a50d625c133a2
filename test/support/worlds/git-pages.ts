/** A real repository for the Git pages, read by the real sync activities: two applied commits, then an invalid one. */
import { join } from "node:path";
import { MockActivityEnvironment } from "@temporalio/testing";
import { createGitRemote } from "../../../src/git/remote.ts";
import { createGitopsActivities } from "../../../src/activities/gitops/gitops.ts";
import { gitopsPreviewRoutes } from "../../../src/api/routes/gitops/gitops-preview.ts";
import { createPreview } from "../../../src/server/preview.ts";
import { DEFAULT_LIMITS } from "../../../src/domain/gitops/repository-files.ts";
import { validateRevision } from "../../../src/domain/gitops/validate.ts";
import type { Pool } from "../../../src/store/database.ts";
import { createGitRepository, object, type GitRepository } from "./git-repository.ts";

export const GIT_SECRET = "planted-in-git-pages";

const CORE = `apiVersion: myriarch.dev/v1alpha1
kind: Fleet
metadata: {name: core}
spec:
  selector: {matchLabels: {site: core}}
  priority: 5
  blueprint: edge
`;
const fleet = (version: string): string => `apiVersion: myriarch.dev/v1alpha1
kind: Fleet
metadata:
  name: demo
  description: Collectors at the edge, in front of every shop
  labels: {team: edge-ops}
spec:
  selector: {}
  blueprint: edge
  rolloutPolicy: careful
  version: {target: "${version}"}
`;
const BASE = `apiVersion: myriarch.dev/v1alpha1
kind: Blueprint
metadata: {name: base, description: Traces from OTLP to the gateway}
spec:
  config:
    receivers: {otlp: {protocols: {grpc: {}}}}
    exporters:
      otlphttp:
        endpoint: https://gateway.example.com
        headers:
          x-team: ${GIT_SECRET}
    service: {pipelines: {traces: {receivers: [otlp], exporters: [otlphttp]}}}
`;
const FILES = {
  "fleets/demo.yaml": fleet("0.162.0"),
  "blueprints/base.yaml": BASE,
  "blueprints/edge.yaml": object("Blueprint", "edge", "{extends: base, config: {}}"),
  "policies/careful.yaml": object(
    "RolloutPolicy",
    "careful",
    '{waves: [{name: canary, upTo: 1, bake: 10m}, {name: rest, upTo: "100%", approval: required}]}',
  ),
};

export type GitPages = {
  repository: GitRepository;
  preview: (pool: Pool) => ReturnType<typeof gitopsPreviewRoutes>;
  /** Pushes and syncs two valid commits, and then an invalid one. */
  fill: (pool: Pool) => Promise<{ applied: string; rejected: string }>;
  fix: (pool: Pool) => Promise<string>;
};

const run = <A extends unknown[], R>(activity: (...args: A) => Promise<R>, ...args: A): Promise<R> =>
  new MockActivityEnvironment().run(activity, ...args);

export async function createGitPages(): Promise<GitPages> {
  const repository = await createGitRepository();
  const gitops = { url: repository.url, branch: "main", path: "", timeoutMs: 120_000 };
  const limits = { pollIntervalMs: 60_000, maxFiles: 2_000, maxYamlBytes: 64 * 1024 ** 2, validationTimeoutMs: 60_000 };
  const now = (): Date => new Date();
  const sync = async (pool: Pool): Promise<boolean> => {
    const activities = createGitopsActivities({
      pool,
      remote: createGitRemote({ ...gitops, cloneDir: join(repository.folder, "clones") }),
      limits: DEFAULT_LIMITS,
      validate: async (files, of) => validateRevision(files, of),
      now,
      log: { info: () => undefined, warn: () => undefined },
    });
    const revision = await run(activities.fetchRevision, { again: false });
    const { valid } = await run(activities.validateRevision, revision);
    return valid && (await run(activities.applyRevision, revision)).applied;
  };
  const pushed = async (pool: Pool, subject: string, files: Record<string, string>, isValid = true) => {
    const commit = await repository.push(subject, files);
    if ((await sync(pool)) !== isValid) throw new Error(`"${subject}" should ${isValid ? "" : "not "}be applied`);
    return commit;
  };
  return {
    repository,
    preview: (pool) =>
      gitopsPreviewRoutes(createPreview({ gitops: { ...gitops, ...limits }, executors: { secrets: [] } }, pool, now)),
    fill: async (pool) => {
      await pushed(pool, "First collectors", FILES);
      const applied = await pushed(pool, "Newer collectors at the edge", { "fleets/demo.yaml": fleet("0.163.0") });
      const broken = { "fleets/core.yaml": CORE.replace("priority", "prioritty") };
      const rejected = await pushed(pool, "Core before edge", broken, false);
      return { applied, rejected };
    },
    fix: (pool) => pushed(pool, "Spelling", { "fleets/core.yaml": CORE }),
  };
}
