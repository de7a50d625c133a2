import type { DemoRepository } from "../stage/repository.ts";
import type { TourApi } from "./api.ts";
import { createFacts } from "./facts.ts";
import { gitStatus } from "./parts.ts";

/** Commits an edit of a policy and waits until it is applied. A change that arrived with it would meet the old policy too. */
export async function commitPolicy(
  { stage, api }: { stage: { repository: DemoRepository }; api: TourApi },
  message: string,
  edit: (work: string) => Promise<void>,
): Promise<void> {
  const commit = await stage.repository.commit(message, edit);
  await api.syncGit();
  const facts = createFacts(
    () => undefined,
    () => performance.now(),
  );
  await facts.until("the policy is applied", async () => (await gitStatus(api)).appliedCommit === commit);
}
