/** A summary of the Git sync, for the system and overview responses. */
import type { z } from "zod";
import type { system } from "../../domain/api-schemas/system.ts";
import type { GitSummary } from "../../store/views/system.ts";

export const showGit = (git: GitSummary): z.output<typeof system>["git"] => ({
  state: git.state,
  seenCommit: git.seenCommit,
  appliedCommit: git.appliedCommit,
  appliedAt: git.appliedAt?.toISOString() ?? null,
  checkedAt: git.checkedAt?.toISOString() ?? null,
  error: git.errorCode === null ? null : { code: git.errorCode, message: git.errorMessage ?? "" },
});
