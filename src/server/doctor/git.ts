/** Fetches the branch as a worker does, into a temporary folder. */
import { mkdtemp, rm } from "node:fs/promises";
import { tmpdir } from "node:os";
import { join } from "node:path";
import type { ServerSettings } from "../../domain/config/server-config.ts";
import { ok, skipped, warning } from "../../domain/doctor/findings.ts";
import { isMissingBranch } from "../../domain/gitops/git-failure.ts";
import { remoteOf } from "../git-remote.ts";
import { messageOf, type Check } from "./check.ts";

export const gitCheck = (settings: ServerSettings): Check => ({
  name: "git",
  fix: "Check gitops.url and gitops.credentials, and that this machine can reach the Git server.",
  async run(signal) {
    const { url, branch } = settings.gitops;
    if (url === undefined)
      return skipped("no repository; to manage hosts, set gitops.url, or --git in standalone mode");
    const folder = await mkdtemp(join(tmpdir(), "myriarch-doctor-"));
    try {
      const { commit } = await remoteOf(settings, join(folder, "clone")).fetchHead(signal);
      return ok(`${branch} of ${url} is at ${commit.slice(0, 12)}`);
    } catch (error) {
      // A missing branch is only a warning, because a new installation starts with an empty repository.
      if (!isMissingBranch(messageOf(error))) throw error;
      return warning(`${url} has no branch ${branch}`, "Push a first commit, or correct gitops.branch.");
    } finally {
      await rm(folder, { recursive: true, force: true });
    }
  },
});
