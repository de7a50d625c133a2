/** Each event creates one notification, in the transaction that causes the event. */
import { afterAll, beforeAll, beforeEach, describe, expect, test } from "vitest";
import { createNoticeActivities } from "../../../src/activities/notify/notice-watch.ts";
import type { SeenCertificate } from "../../../src/activities/notify/read-certificate.ts";
import { appendAudit } from "../../../src/store/auth/audit.ts";
import { transaction } from "../../../src/store/database.ts";
import { registerDepot } from "../../../src/store/depot/depots.ts";
import { fleetMembers } from "../../../src/store/fleet/desired-state.ts";
import { newestRollouts } from "../../../src/store/fleet/fleet-counts.ts";
import { listNotifications, noteChoiceDropped } from "../../../src/store/notify/notifications.ts";
import { revokeRelease, unrevokeRelease } from "../../../src/store/artifact/releases.ts";
import {
  createApiToken,
  createEnrollmentToken,
  revokeToken,
  rotateEnrollmentToken,
} from "../../../src/store/auth/tokens.ts";
import { createTestApi, type TestApi } from "../../support/worlds/api.ts";
import { createRolloutWorld, type World } from "../../support/worlds/rollout-world.ts";
import { putArtifact } from "../../support/fakes/row-hosts.ts";
import { mentioning } from "../../support/mentioning.ts";

const DAY_MS = 86_400_000;

describe("rollouts", () => {
  let world: World;
  beforeAll(async () => {
    world = await createRolloutWorld();
    for (const version of ["0.160.0", "0.161.0", "0.162.0"]) await putArtifact(world.pool, version);
    await world.startWorker();
  });
  afterAll(() => world.close());
  beforeEach(() => world.begin("configured"));

  /** Returns this fleet's notifications, oldest first. */
  const told = async (): Promise<Record<string, unknown>[]> =>
    (await listNotifications(world.pool, { limit: 500 }))
      .filter(({ data }) => data["fleet"] === world.fleet)
      .toReversed()
      .map(({ kind, data }) => ({ kind, ...data }));
  const addHosts = async (count: number): Promise<void> => {
    for (let i = 0; i < count; i += 1) await world.hosts.add(`h${i}`);
  };

  test("a commit that removes all hosts from a fleet notifies once", async () => {
    await addHosts(2);
    await world.commit("0.160.0");
    await expect.poll(() => fleetMembers(world.pool, [world.fleet])).toHaveLength(2);
    const narrow = { selector: { matchLabels: { test: "none" } } };
    const commit = await world.commit("0.160.0", {}, narrow);
    await expect.poll(() => fleetMembers(world.pool, [world.fleet])).toHaveLength(0);
    // No sync reads the commit's parents here, so the notification waits for a minute.
    await world.pool.query("update host_losses set at = at - interval '1 minute'");
    await world.commit("0.160.0", {}, narrow);
    await expect.poll(told).toMatchObject([{ kind: "hosts_lost", hosts: 2, remaining: 0, range: { to: commit } }]);
  });

  test("a pending approval notifies once despite a pause, and an abort notifies once", async () => {
    await addHosts(2);
    const waves = [
      { name: "canary", upTo: 1 },
      { name: "rest", upTo: "100%", approval: "two_person" },
    ];
    const commit = await world.commit("0.161.0", { waves, approvalTimeout: "2h" });
    await world.state(1, "waiting_approval");
    await world.control("pause", { reason: "lunch" });
    await world.state(1, "paused");
    await world.control("resume");
    await world.state(1, "waiting_approval");
    const [asked, ...more] = await told();
    expect(asked).toEqual({
      kind: "approval_needed",
      fleet: world.fleet,
      n: 1,
      wave: "rest",
      people: 2,
      until: expect.any(String) as string,
      delivery: expect.objectContaining({ verdict: "unproven" }) as object,
      dataFlow: expect.objectContaining({ wave: "canary", counts: expect.objectContaining({ no_evidence: 1 }) }),
    });
    expect(more).toEqual([]);
    await world.control("abort", { reason: "enough" });
    await world.state(1, "aborted");
    const reason = expect.stringContaining("by ada: enough") as string;
    expect((await told()).slice(1)).toEqual([
      { kind: "change_held", fleet: world.fleet, n: 1, because: reason, advice: ["retry"] },
      { kind: "rollout_aborted", fleet: world.fleet, n: 1, version: "0.161.0", commit, reason, advice: ["retry"] },
    ]);
  });

  test("simultaneous failures over the threshold send one pause notification", async () => {
    await addHosts(4);
    for (const host of world.hosts.list) host.script = { stopsAt: "health_check" };
    await world.commit("0.162.0", { failureThreshold: { rollout: 0 } });
    await world.state(1, "running");
    await world.until("all of them check their health", async () => (await world.rollout(1)).counts.health_check === 4);
    for (const host of world.hosts.list) host.script = "rolls_back";
    await Promise.all(world.hosts.list.map(({ name }) => world.hosts.kick(name)));
    await world.state(1, "paused");
    await world.until("every failure is counted", async () => (await world.rollout(1)).counts.rolled_back === 4);
    expect(await told()).toEqual([
      {
        kind: "threshold_reached",
        fleet: world.fleet,
        n: 1,
        reason: expect.stringContaining("failed") as string,
        action: "pause",
        namesCause: true,
        problem: expect.objectContaining({ headline: expect.stringContaining("healthy") as string }) as object,
        advice: expect.arrayContaining(["resume", "abort"]) as string[],
      },
    ]);
  });

  test("a success and a later rollback each notify once", async () => {
    await addHosts(2);
    await world.commit("0.161.0");
    await world.state(1, "succeeded");
    await world.control("rollback", { reason: "bad release" });
    await world.state(1, "rolled_back");
    expect((await told()).map(({ kind, n }) => [kind, n])).toEqual([
      ["rollout_succeeded", 1],
      ["change_held", 1],
      ["rollout_rolled_back", 1],
    ]);
  });

  test("a rollback that an updater undoes counts its host as not rolled back", async () => {
    await addHosts(2);
    await world.commit("0.161.0", { failureThreshold: { wave: "100%", rollout: "100%" } });
    await world.state(1, "succeeded");
    for (const host of world.hosts.list.slice(1)) host.script = "rolls_back";
    await world.control("rollback", { reason: "bad release" });
    const ended = await world.state(1, "rolled_back");
    expect(await world.hosts.versions()).toEqual({ "0.160.0": 1, "0.161.0": 1 });
    expect(ended).toMatchObject({ back: 1, notRolledBack: 1, counts: { succeeded: 1, failed: 1, rolled_back: 0 } });
    expect((await newestRollouts(world.pool)).find(({ fleet }) => fleet === world.fleet)).toMatchObject({
      back: 1,
      notRolledBack: 1,
    });
    expect((await told()).at(-1)).toMatchObject({ kind: "rollout_failed", notRolledBack: 1 });
  });

  test("a rollout that updates no host notifies that it failed and that the fleet is blocked", async () => {
    await addHosts(1);
    for (const host of world.hosts.list) host.script = "rolls_back";
    await world.commit("0.161.0", { failureThreshold: { wave: "100%" } });
    await world.state(1, "failed");
    expect(new Set((await told()).map(({ kind }) => kind))).toEqual(new Set(["change_held", "rollout_failed"]));
  });
});

describe("other events", () => {
  let api: TestApi;
  beforeAll(async () => {
    api = await createTestApi();
  });
  afterAll(() => api.close());
  beforeEach(async () => {
    for (const table of [
      "notification_deliveries",
      "notifications",
      "notices",
      "certificates",
      "enrollment_tokens",
      "depots",
    ])
      await api.database.pool.query(`delete from ${table}`);
  });
  const told = async () =>
    (await listNotifications(api.database.pool, { limit: 500 })).map(({ kind, data }) => ({ kind, ...data }));
  const open = async () => {
    const { items } = (await api.app.inject({ url: "/api/v1/notices", headers: api.as.viewer })).json<{
      items: { kind: string; text: string; expiresAt: string | null }[];
    }>();
    return items;
  };
  const quiet = (): undefined => undefined;
  const presented = new Map<string, SeenCertificate>();
  const watch = () =>
    createNoticeActivities({
      pool: api.database.pool,
      now: () => api.clock.now,
      log: { warn: quiet, error: quiet },
      readCertificate: async ({ host }) => {
        const it = presented.get(host);
        if (it === undefined) throw new Error("nobody is there");
        return it;
      },
      addresses: { publicUrl: "https://fleet.example.com", agentBaseUrls: ["http://inside.example.com"] },
    });
  const certificate = (days: number, fingerprint: string): SeenCertificate => ({
    subject: "CN",
    fingerprint,
    startsAt: new Date(api.clock.now.getTime() - 60 * DAY_MS),
    expiresAt: new Date(api.clock.now.getTime() + days * DAY_MS),
  });

  test("a release that is revoked, allowed and revoked again notifies twice, with user and reason", async () => {
    const it = { distribution: "otelcol", version: "0.161.0" };
    for (const minute of [0, 1, 2]) {
      const at = new Date(api.clock.now.getTime() + minute * 60_000);
      const entry = { at: at.toISOString(), by: "ada", reason: `reason ${minute}` };
      const change = minute === 1 ? unrevokeRelease : revokeRelease;
      await transaction(api.database.pool, (tx) => change(tx, it, entry, at));
      if (minute !== 1) await transaction(api.database.pool, (tx) => change(tx, it, entry, at));
    }
    expect(await told()).toEqual([
      { kind: "release_revoked", ...it, by: "ada", reason: "reason 2" },
      { kind: "release_revoked", ...it, by: "ada", reason: "reason 0" },
    ]);
  });

  test("a dropped version choice notifies once", async () => {
    const dropped = {
      fleet: "edge",
      version: "0.162.0",
      by: "ada",
      because: "Git sets target now",
      chosenAt: api.clock.now,
    };
    for (let i = 0; i < 2; i += 1)
      await transaction(api.database.pool, (tx) => noteChoiceDropped(tx, dropped, api.clock.now));
    const { chosenAt, ...data } = dropped;
    expect(chosenAt).toBeDefined();
    expect(await told()).toEqual([{ kind: "choice_dropped", ...data }]);
  });

  test("an expiring certificate notifies once; its notice closes on renewal and stays while it is unreadable", async () => {
    const { pool } = api.database;
    await registerDepot(pool, {
      nodeId: "depot-1",
      zone: "a",
      controlUrl: "https://depot-1:8443",
      readUrl: "http://depot-1:8080",
    });
    presented.set("fleet.example.com", certificate(13, "aa")).set("depot-1:8443", certificate(15, "bb"));
    expect(await watch().watchExpiry()).toEqual({ certificates: 2, unread: [], opened: 1 });
    expect(await watch().watchExpiry()).toEqual({ certificates: 2, unread: [], opened: 0 });
    expect(await open()).toMatchObject([
      { kind: "certificate_expiring", text: expect.stringContaining("server fleet.example.com:443") as string },
    ]);
    presented.delete("depot-1:8443");
    const before = api.clock.now;
    api.clock.now = new Date(before.getTime() + 2 * DAY_MS);
    presented.set("fleet.example.com", certificate(90, "cc"));
    expect(await watch().watchExpiry()).toEqual({ certificates: 1, unread: ["depot depot-1 depot-1:8443"], opened: 1 });
    expect((await open()).map(({ text }) => text)).toEqual([mentioning("depot-1:8443")]);
    await pool.query("delete from depots");
    await watch().watchExpiry();
    expect(await open()).toEqual([]);
    expect((await told()).map(({ kind }) => kind)).toEqual(["certificate_expiring", "certificate_expiring"]);
    api.clock.now = before;
  });

  test("expiring tokens notify once, unless they are revoked or have a successor", async () => {
    const { pool } = api.database;
    const at = new Date(api.clock.now.getTime() - 60 * DAY_MS);
    const inDays = (days: number): Date => new Date(api.clock.now.getTime() + days * DAY_MS);
    const make = (name: string, expiresAt: Date) =>
      createEnrollmentToken(pool, { name, labels: {}, createdBy: "ada", expiresAt, at });
    const soon = await make("soon", inDays(10));
    await make("later", inDays(20));
    const replaced = await make("replaced", inDays(10));
    const short = await createApiToken(pool, {
      name: "short",
      owner: "ci",
      role: "viewer",
      createdBy: "ada",
      expiresAt: inDays(1),
      at: new Date(api.clock.now.getTime() - DAY_MS),
    });
    const rotate = async (id = ""): Promise<string> => {
      const next = await rotateEnrollmentToken(pool, { id, name: undefined, endsAt: null, createdBy: "ada", at });
      return typeof next === "object" ? next.id : "";
    };
    await rotate(replaced?.id);
    const skipped = await rotate((await make("twice", inDays(10)))?.id);
    await rotate(skipped);
    for (const id of [skipped, await rotate(soon?.id)]) await revokeToken(pool, "enrollment", id, at);
    presented.set("fleet.example.com", certificate(90, "cc"));
    expect(await watch().watchExpiry()).toMatchObject({ opened: 1 });
    expect(await watch().watchExpiry()).toMatchObject({ opened: 0 });
    expect(await open()).toMatchObject([{ kind: "token_expiring", expiresAt: inDays(10).toISOString() }]);
    expect(await told()).toEqual([
      { kind: "token_expiring", what: "enrollment", name: "soon", expiresAt: inDays(10).toISOString() },
    ]);
    await revokeToken(pool, "enrollment", soon?.id ?? "", api.clock.now);
    expect(await open()).toEqual([]);
    await revokeToken(pool, "api", short?.id ?? "", api.clock.now);
  });

  test("an altered or truncated audit log notifies once", async () => {
    const { pool } = api.database;
    const entry = { principal: "ada", action: "test", object: "x", outcome: "accepted" } as const;
    for (let i = 0; i < 3; i += 1) await transaction(pool, (tx) => appendAudit(tx, entry, api.clock.now));
    expect(await watch().watchAudit()).toMatchObject({ whole: true });
    expect(await told()).toEqual([]);
    await pool.query("alter table audit disable trigger all");
    await pool.query("delete from audit where seq = (select max(seq) from audit)");
    expect(await watch().watchAudit()).toMatchObject({ whole: false });
    expect(await watch().watchAudit()).toMatchObject({ whole: false });
    expect(await told()).toEqual([{ kind: "audit_broken", seq: null, because: "head_not_found" }]);
    await pool.query(
      "update audit set principal = 'eve' where seq = (select min(seq) from audit where action = 'test')",
    );
    expect(await watch().watchAudit()).toMatchObject({ whole: false });
    expect((await told())[0]).toMatchObject({ kind: "audit_broken", because: "changed" });
  });
});
