// A CI step that succeeds only if a commit is rolled out, or needs no rollout.
import { setTimeout as sleep } from "node:timers/promises";
import { ApiProblem, createClient, NoAnswer, unwrap } from "myriarch";

const [commit, minutes = "30"] = process.argv.slice(2);
if (commit === undefined || !(Number(minutes) >= 0)) throw new Error("usage: wait-for-commit.js COMMIT [MINUTES]");
const client = createClient({ server: process.env.MYRIARCH_SERVER ?? "", token: process.env.MYRIARCH_TOKEN ?? "" });

const deadline = Date.now() + Number(minutes) * 60_000;
let printed = "";
for (;;) {
  try {
    const { state, message, done } = await unwrap(
      client.GET("/api/v1/commits/{commit}", { params: { path: { commit } } }),
    );
    const line = `${state}: ${message}`;
    if (line !== printed) console.log(line);
    printed = line;
    if (done) process.exit(state === "rolled_out" || state === "no_change" ? 0 : 1);
  } catch (error) {
    // A rollout survives a restart of the server, and so should this step.
    const isBusy = error instanceof ApiProblem && (error.problem.status >= 500 || error.problem.status === 429);
    if (!isBusy && !(error instanceof NoAnswer)) throw error;
    console.error(error.message);
  }
  if (Date.now() >= deadline) break;
  await sleep(2_000);
}
console.error(`Timed out after ${minutes} minutes.`);
process.exit(2);
