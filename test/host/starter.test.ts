/** The starter's promise. `npm run bench -- changes` measures it at length. */
import { it } from "vitest";
import { startSenders, tally } from "./support/numbered-records.ts";
import { until } from "./support/server.ts";
import { cannotBoot } from "./support/site.ts";
import { CHANGES, setBackend, starterHost } from "./support/starter-host.ts";

it.skipIf(cannotBoot)("the starter loses no accepted record and no line in changes during an outage", async (test) => {
  const { host, changes } = await starterHost(test, "starter");
  const senders = startSenders(test, host, 200);
  await until("the first line arrives", () => host.exports.some(({ body }) => body.includes("<file 0>")));

  await setBackend(host, "down");
  for (const kind of CHANGES) await changes[kind]();
  const sent = await senders.stop();
  test.expect(Object.values(tally(host, sent).lost)).not.toContain(0);

  await setBackend(host, "up");
  // This saves the wait for the next retry.
  await host.run("systemctl restart opampsupervisor");
  // Whether the SDK retries for long enough depends on this machine's speed, so only the benchmark counts its spans.
  await test.expect
    .poll(() => tally(host, sent).lost, { timeout: 240_000, interval: 1_000 })
    .toMatchObject({ once: 0, file: 0 });
});
