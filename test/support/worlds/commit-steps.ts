/** What a user does in the tests of commits, with Git and `myrctl`. */
import { expect } from "vitest";
import type { CommitControlAnswer, CommitStatus } from "../../../src/domain/api-schemas/commit.ts";
import { countByCommit } from "../../../src/store/fleet/applied-configs.ts";
import { putArtifact } from "../fakes/row-hosts.ts";
import { createCommitWorld, shared, type CommitWorld } from "./commit-world.ts";

export const LOUD = shared({ verbosity: "detailed" });
export const REASON = ["--reason", "drops spans"];

export async function createWorldWithReleases(): Promise<CommitWorld> {
  const created = await createCommitWorld();
  for (const version of ["0.160.0", "0.161.0", "0.162.0", "0.163.0"]) await putArtifact(created.world.pool, version);
  return created;
}

/** `world` is a function, because a test file creates its world after it has defined its tests. */
export function commitSteps(world: () => CommitWorld) {
  const push = (files: Record<string, string> = {}) => world().repository.push("change", files);
  const git = (...args: string[]) => world().repository.git(...args);

  async function wait(commit: string, timeout = "2m", ...more: string[]) {
    const { code, out, err } = await world().myrctl(
      "wait",
      "--commit",
      commit,
      "--timeout",
      timeout,
      "--json",
      ...more,
    );
    expect(out, err).not.toBe("");
    const status = JSON.parse(out) as CommitStatus;
    return { ...status, result: `${code} ${status.state}` };
  }
  const resultOf = async (...args: Parameters<typeof wait>) => (await wait(...args)).result;

  async function stop(control: string, commit: string, ...more: string[]) {
    const { code, out, err } = await world().myrctl(control, "--commit", commit, ...REASON, "--json", ...more);
    expect(out, err).not.toBe("");
    return [code, ...(JSON.parse(out) as CommitControlAnswer).fleets.map(({ action }) => action)];
  }
  async function run(...argv: string[]): Promise<string> {
    const { code, out, err } = await world().myrctl(...argv);
    expect(code, err).toBe(0);
    return out;
  }
  async function approve(rollout: string): Promise<void> {
    await world().reaches(rollout, "waiting_approval");
    await run("approve", world().fleet(rollout));
  }
  async function forcePush(): Promise<string> {
    await git("push", "-qf", "origin", "HEAD:main");
    await world().sync();
    return git("rev-parse", "HEAD");
  }
  const refOf = (letter: string) => ({ fleet: world().fleet(letter), n: 1 });
  const commitsOf = async (letter: string) =>
    (await countByCommit(world().world.pool, world().fleet(letter))).map(({ commit, hosts }) => [commit, hosts]);

  return { push, git, wait, resultOf, stop, run, approve, forcePush, refOf, commitsOf };
}
