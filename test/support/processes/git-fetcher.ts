/**
 * Fetches and reads the repository as a worker does, in a separate process that a test can kill. The arguments are the
 * settings as JSON and the number of rounds. Prints the commit and the number of files after each round.
 */
import { createGitRemote } from "../../../src/git/remote.ts";
import type { GitRemoteSettings } from "../../../src/git/settings.ts";
import { DEFAULT_LIMITS } from "../../../src/domain/gitops/repository-files.ts";

const [settings = "", rounds = "1"] = process.argv.slice(2);
const remote = createGitRemote(JSON.parse(settings) as GitRemoteSettings);
for (let round = 0; round < Number(rounds); round += 1) {
  const { commit } = await remote.fetchHead();
  const files = await remote.readRevision(commit, DEFAULT_LIMITS);
  console.log(`${commit} ${files.length}`);
}
