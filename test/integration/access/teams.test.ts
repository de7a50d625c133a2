/** Two teams follow docs/operate/teams.md, with fleet roles only, on a real server with simulated hosts. */
import { describe, expect, test } from "vitest";
import type { Schemas } from "../../../src/client/client.ts";
import { eventually } from "../../support/eventually.ts";
import { myrctl } from "../../support/myrctl.ts";
import { PATIENCE_MS } from "../../support/page-steps.ts";
import {
  allowForShop,
  ana,
  bo,
  call,
  commandsOf,
  CONSENT,
  finish,
  fleet,
  hostsOf,
  json,
  pay,
  plan,
  push,
  site,
  TAKER,
  useTwoTeams,
  web,
  type Files,
} from "../../support/worlds/two-teams.ts";

describe("two teams without a global role", { timeout: PATIENCE_MS }, () => {
  useTwoTeams();

  test("plan their own changes, and see nothing of the other team's hosts", async () => {
    const { code, out } = await plan(
      ana,
      { ...web("b.shop.example.com:4317"), ...pay("other.example.org:1") },
      "--json",
    );
    expect([code, JSON.parse(out)]).toMatchObject([
      0,
      { agents: 2, fleets: [{ fleet: "web", targets: 2 }], hidden: { fleets: 1, hosts: 0 } },
    ]);
    const greedy = {
      "teams/payments/db.yaml": null,
      "teams/shop/web.yaml": fleet("web", "", 'parameters: {endpoint: "b.shop.example.com:4317"}'),
    };
    const taken = await plan(ana, greedy, "--format", "markdown");
    expect(taken.out).toMatch(/web: 4 hosts/);
    expect(out + taken.out).not.toMatch(/card|ledger|pay\.example/);
  });

  test.each([
    [TAKER, "teams/shop/db.yaml:6:13", "host_of_other_team"],
    [web("evil.example.org:4317"), "teams/shop/web.yaml:7:26", "destination_not_allowed"],
    [web("${env:OTHER}"), "teams/shop/web.yaml:7:26", "destination_not_allowed"],
    [
      { "teams/shop/x.yaml": fleet("pay-x", "x: y", 'parameters: {endpoint: "${env:SHOP_ENDPOINT}"}') },
      "teams/shop/x.yaml:3:18",
      "name_not_allowed",
    ],
  ])("learn of violation %# before the merge, with file and line", async (files, place, issue) => {
    const { code, out } = await plan(ana, files);
    expect([code, out]).toEqual([1, expect.stringMatching(`${place}: .*\\(${issue}\\)`)]);
  });

  test("continue independently after a violation is merged, and the owner's consent applies the withheld changes", async () => {
    const bad = await push({ ...TAKER, ...web("b.shop.example.com:4317") });
    expect(await finish(ana, bad)).toMatchObject({
      state: "invalid",
      fleets: [{ fleet: "shop-db" }, { fleet: "web", state: "stopped" }],
    });
    const [ofAna, ofBo] = [[] as string[], [] as string[]];
    for (const argv of commandsOf("gitops issues")) {
      ofAna.push((await myrctl([...argv, "--json"], ana)).out);
      ofBo.push((await myrctl([...argv, "--json"], bo)).out);
    }
    expect(ofAna).toEqual(
      ["host_of_other_team", "team_violation", "gitops.withhold"].map((text) => expect.stringContaining(text)),
    );
    expect((await myrctl(["explain", "agent", "shop-0001"], ana)).out).toContain("team shop");
    for (const path of ["overview", "fleets/web", "gitops/status"])
      expect(await call(ana, path), path).toContain("teams/shop/db.yaml:6");
    for (const path of ["overview", "fleets", "gitops/status", `commits/${bad}`]) ofBo.push(await call(bo, path));
    expect(ofBo.join()).not.toContain("shop");

    expect((await plan(bo, pay("new.example.org:1"))).code).toBe(0);
    expect(await finish(bo, await push(pay("new.example.org:1")))).toMatchObject({
      state: "rolled_out",
      fleets: [{ hosts: { updated: 4 } }],
    });
    expect([await hostsOf(ana), await hostsOf(bo)]).toEqual([{ web: 2 }, { "pay-db": 4 }]);
    expect(
      (await site.db.pool.query("select from rollouts where fleet = 'web' and n > 0 and commit = $1", [bad])).rowCount,
    ).toBe(0);

    const handover = await plan(bo, { "teams/payments/db.yaml": CONSENT }, "--json");
    expect(JSON.parse(handover.out)).toMatchObject({ hidden: { leaving: 2 }, risks: { moves: [{ to: "shop-db" }] } });
    const consent = await finish(ana, await push({ "teams/payments/db.yaml": CONSENT }));
    expect(consent).toMatchObject({ state: "rolled_out", fleets: [{ fleet: "shop-db" }, { fleet: "web" }] });
    expect([await hostsOf(ana), await hostsOf(bo)]).toEqual([{ "shop-db": 2, web: 2 }, { "pay-db": 2 }]);
    expect(await finish(ana, bad)).toMatchObject({
      state: "rolled_out",
      fleets: consent.fleets.map(({ rollout, hosts }) => ({ rollout, hosts })),
    });
    await expect.poll(() => call(bo, "notifications"), { timeout: PATIENCE_MS }).toContain("hosts_lost");
    const violations = await site.db.pool.query("select from notifications where kind = 'team_violation'");
    expect(violations.rowCount).toBe(1);
  });

  test("are not blocked by the other's invalid file, and read only their own errors", async () => {
    const typo = await push({ "teams/shop/new.yaml": "kind: [" });
    expect(await finish(ana, typo)).toMatchObject({ state: "invalid" });
    const [own, other] = [await json(ana, "gitops", "issues"), await json(bo, "gitops", "issues")];
    expect(own).toMatchObject({
      items: expect.arrayContaining([
        expect.objectContaining({ file: "teams/shop/new.yaml", severity: "error", team: "shop" }),
      ]),
    });
    const fix = { "teams/payments/db.yaml": `${CONSENT}  parameters: {endpoint: "fix.example.org:1"}\n` };
    const planned = await plan(bo, fix, "--json");
    expect([planned.code, JSON.parse(planned.out)]).toMatchObject([0, { valid: true }]);
    expect(JSON.stringify([other, await json(bo, "plan", "--no-forecast")])).not.toContain("teams/shop");
    expect(await finish(bo, await push(fix))).toMatchObject({ state: "rolled_out", fleets: [{ fleet: "pay-db" }] });
    expect(await hostsOf(ana)).toEqual({ "shop-db": 2, web: 2 });

    const stopped = await push(web("stopped.shop.example.com:4317"));
    await finish(ana, stopped);
    expect(await json(ana, "abort", "--commit", stopped, "--reason", "test")).toMatchObject({
      complete: true,
      fleets: [{ fleet: "web", action: "hold" }],
    });
    const released = await push({ "teams/shop/new.yaml": null });
    const holdsOf = async () =>
      (await site.db.pool.query("select holds from rollouts where commit = $1 and n > 0", [released])).rows;
    await expect.poll(holdsOf, { timeout: PATIENCE_MS }).toEqual([{ holds: { earlier_stop: expect.anything() } }]);
    expect(await json(ana, "pause", "--commit", stopped, "--reason", "test")).toMatchObject({
      complete: true,
      fleets: [{ fleet: "web", action: "pause" }],
    });
    const statusOf = async (commit: string) => JSON.parse(await call(ana, `commits/${commit}`));
    expect(await statusOf(stopped)).toMatchObject({ state: "paused", fleets: [{ hosts: { total: 2, updated: 0 } }] });
    expect(await statusOf(typo)).toMatchObject({ state: "invalid", fleets: [] });
    const refused = await push(web("evil.example.org:4317"));
    await finish(ana, refused);
    await finish(ana, await push(web("b.shop.example.com:4317")));
    expect(await statusOf(refused)).toMatchObject({ state: "superseded", fleets: [{ fleet: "web" }] });
  });

  test("stop a commit whose new fleet cannot be read, before and after its correction", async () => {
    const file = (name: string, key: string): Files => ({
      "teams/shop/next.yaml": fleet(
        name,
        "team: shop",
        `${key}: 20\n  parameters: {endpoint: "next.shop.example.com:4317"}`,
      ),
    });
    const typo = await push(file("shop-next", "priorty"));
    expect(await finish(ana, typo)).toMatchObject({ state: "invalid" });
    expect(await json(ana, "abort", "--commit", typo, "--reason", "test")).toMatchObject({ complete: true });
    const planned = JSON.parse((await plan(ana, file("shop-next", "priority"), "--json")).out) as {
      fleets: { fleet: string }[];
    };
    expect(JSON.stringify(planned.fleets.find((it) => it.fleet === "shop-next"))).toContain(typo.slice(0, 12));
    await push(file("shop-next", "priority"));
    const holds = "select holds from rollouts where fleet = 'shop-next' and n > 0";
    await expect
      .poll(async () => (await site.db.pool.query(holds)).rows, { timeout: PATIENCE_MS })
      .toEqual([{ holds: { earlier_stop: expect.anything() } }]);
    expect(await finish(ana, typo)).toMatchObject({ state: "superseded", fleets: [{ rollout: "shop-next/1" }] });
    expect(await json(ana, "abort", "--commit", typo, "--reason", "test")).toMatchObject({
      fleets: [{ rollout: "shop-next/1", action: "abort" }],
    });
    await finish(ana, await push({ "teams/shop/next.yaml": null }));
  });

  test("get the rules of the running server without a commit, also in a rollback", async () => {
    const [OLD, NEW] = ["b.shop.example.com:4317", "c.example.net:4317"];
    const commit = await push(web(NEW));
    expect(await finish(ana, commit)).toMatchObject({ state: "invalid" });
    const head = await push({ "teams/payments/db.yaml": `${CONSENT}  parameters: {endpoint: "head.example.org:1"}\n` });
    await finish(bo, head);
    await allowForShop([NEW, "db.shop.example.com"]);
    await expect
      .poll(() => finish(ana, commit), { timeout: PATIENCE_MS })
      .toMatchObject({
        state: "rolled_out",
        fleets: [{ fleet: "web", hosts: { updated: 2 } }],
      });
    expect(await finish(site.env, head)).toMatchObject({ state: "rolled_out", fleets: [{ fleet: "pay-db" }] });
    const sendsTo = async (endpoint: string): Promise<number | null> => {
      const sql = `select from agents a join configs c on c.hash = a.remote_config_hash where convert_from(c.body, 'utf8') ~ $1`;
      return (await site.db.pool.query(sql, [`\\m${endpoint}`])).rowCount;
    };
    const { rows } = await site.db.pool.query("select max(n) as n from rollouts where fleet = 'web' and commit = $1", [
      head,
    ]);
    const rollout = `web/${rows[0].n}`;
    const ended = () =>
      eventually(
        "the rollback's end",
        async () => (await json<{ finishedAt: string | null }>(ana, "rollouts", "show", rollout)).finishedAt !== null,
        PATIENCE_MS,
      );
    const warned = [{ count: 2, needsAdmin: true }];
    expect(await json(ana, "rollback", "web", "--dry-run")).toMatchObject({
      rollout,
      returning: 0,
      cannotReturn: 2,
      groups: warned,
    });
    const { fleets } = await json<Schemas["CommitControlAnswer"]>(ana, "rollback", "--commit", commit, "--dry-run");
    expect(fleets).toMatchObject([{ rollout, message: expect.stringMatching(/^returns 0 hosts; 2 /) }]);
    expect(await json(site.env, "rollback", "web", "--dry-run")).toMatchObject({ returning: 2, groups: warned });

    expect((await myrctl(["rollback", "web", "--reason", "test"], ana)).code).toBe(1);
    await ended();
    expect(await call(ana, `rollouts/${rollout}/targets`)).toContain("destination_not_allowed");
    await myrctl(["retry", rollout, "--reason", "test"], ana);
    await ended();
    expect(await json(ana, "explain", "agent", "shop-0001")).toMatchObject({ waitsFor: "person" });
    expect([await sendsTo(OLD), await sendsTo(NEW)]).toEqual([0, 2]);

    expect(await myrctl(["retry", rollout, "--reason", "test"], site.env)).toMatchObject({ code: 0 });
    await expect.poll(() => sendsTo(OLD), { timeout: PATIENCE_MS }).toBe(2);
    expect(await call(site.env, "audit")).toContain("rollout.allow_destinations");
  });
});
