/** Three distributions with three kinds of signer in one installation of real processes. The tests build on each other. */
import { spawnSync } from "node:child_process";
import { copyFile, mkdir, readFile } from "node:fs/promises";
import { dirname, join } from "node:path";
import proto from "@temporalio/proto";
import { afterAll, beforeAll, describe, expect, test } from "vitest";
import { commandsOf } from "../../../scripts/docs/page-text.ts";
import { currentVersion } from "../../../src/demo/stage/real-host.ts";
import { BRAND } from "../../../src/domain/brand.ts";
import { QUEUES, WORKFLOW_IDS } from "../../../src/temporal/messages.ts";
import { runVerifyBundle } from "../../../src/verify/verify-bundle.ts";
import type { FetchResult } from "../../../src/workflows/artifact-fetch.ts";
import { myrctl } from "../../support/myrctl.ts";
import { blockOf } from "../../support/page-commands.ts";
import {
  GUIDE,
  MIRROR_TOKEN,
  NAMES,
  SIGNERS,
  startDistributionWorld,
  type DistributionWorld,
  type Signer,
} from "../../support/worlds/distribution-world.ts";

const hasCosign = spawnSync("cosign", ["version"]).status === 0;
const PATIENCE_MS = 600_000;
/** Each round gives every distribution one of the two other signers: [signer, error code, text on the host]. */
const ROUNDS: [string, Record<Signer, [Signer, string, RegExp]>][] = [
  [
    "0.2.0",
    {
      upstream: ["gitlab", "issuer_mismatch", /gitlab\.com/],
      gitlab: ["key", "bundle_not_message_signature", /attestation/],
      key: ["upstream", "key_mismatch", /public keys/],
    },
  ],
  [
    "0.3.0",
    {
      upstream: ["key", "bundle_not_message_signature", /attestation/],
      gitlab: ["upstream", "issuer_mismatch", /githubusercontent\.com/],
      key: ["gitlab", "key_mismatch", /public keys/],
    },
  ],
];

let world: DistributionWorld;
const closers: (() => Promise<unknown>)[] = [];

const poll = <T>(look: () => T) => expect.poll(look, { timeout: 240_000, interval: 500 });
const rows = async (text: string, ...values: unknown[]): Promise<unknown[][]> =>
  (await world.db.pool.query<unknown[]>({ text, values, rowMode: "array" })).rows;
const byHost = async (text: string, ...values: unknown[]): Promise<unknown> =>
  Object.fromEntries((await rows(text, ...values)) as [string, unknown][]);
const each = (valueOf: (kind: Signer) => unknown) => Object.fromEntries(SIGNERS.map((kind) => [kind, valueOf(kind)]));
const installed = (): Promise<string[]> => Promise.all(world.hosts.map(currentVersion));
const fetchId = (kind: Signer, version: string): string =>
  WORKFLOW_IDS.artifactFetch(NAMES[kind], version, "linux_amd64");

async function fetched(kind: Signer, version: string): Promise<string> {
  const result = (await world.client.workflow.execute("artifactFetch", {
    workflowId: fetchId(kind, version),
    taskQueue: QUEUES.control,
    args: [{ distribution: NAMES[kind], version, os: "linux", arch: "amd64" }],
  })) as FetchResult;
  return result.state === "failed" ? result.code : result.state;
}

describe.skipIf(!hasCosign)("three distributions (skipped without cosign)", { timeout: PATIENCE_MS }, () => {
  beforeAll(async () => {
    world = await startDistributionWorld((close) => closers.unshift(close));
  }, PATIENCE_MS);
  afterAll(async () => {
    for (const close of closers) await close();
  }, PATIENCE_MS);

  test("each host reports the distribution of its enrollment snippet", async () => {
    const names = "select host_name, service_name from agents where kind = 'collector'";
    await poll(() => byHost(names)).toEqual(NAMES);
    const managed = "select host_name, attributes->>$1 from agents where collector_uid is not null";
    await poll(() => byHost(managed, BRAND.attributes.distribution)).toEqual(NAMES);
  });

  test.each(ROUNDS)(
    "the server, and then each host, refuses another distribution's signer (%s)",
    async (version, round) => {
      for (const kind of SIGNERS) {
        const [by, code] = round[kind];
        await world.publish(kind, version, by);
        const foreign = await readFile(`${world.archiveOf(kind, version)}.sigstore.json`, "utf8");
        expect([kind, await fetched(kind, version)]).toEqual([kind, code]);
        await world.sign(kind, version, kind);
        expect([kind, await fetched(kind, version)]).toEqual([kind, "verified"]);
        // From here on, the server is the attacker: it offers the archive with the other signature.
        await rows(
          "update artifacts set bundle = $1 where distribution = $2 and version = $3",
          foreign,
          NAMES[kind],
          version,
        );
      }
      await world.commit(version);
      const errors = `select host_name, update_attempt->>'error' from agents
      where update_attempt->>'status' = 'failed' and update_attempt->>'version' like '%' || $1`;
      await poll(() => byHost(errors, version)).toEqual(each((kind) => expect.stringMatching(round[kind][2])));
      const active = "select fleet from rollouts where version = $1 and state in ('preparing', 'running')";
      await poll(() => rows(active, version)).toEqual([]);
      expect(await installed()).toEqual(["0.1.0", "0.1.0", "0.1.0"]);
    },
  );

  test("each fleet is updated from its own source, under its own signer", async () => {
    for (const kind of SIGNERS) await world.publish(kind, "0.4.0");
    await world.commit("0.4.0");
    const states = "select fleet, state from rollouts where kind = 'change' and version = '0.4.0'";
    await poll(() => byHost(states)).toEqual(each(() => "succeeded"));
    expect(await installed()).toEqual(["0.4.0", "0.4.0", "0.4.0"]);
    expect(
      await byHost("select distribution, verification->>'identity' from artifacts where version = '0.4.0'"),
    ).toEqual({
      [NAMES.upstream]: expect.stringMatching(/^https:\/\/github\.com\/open-telemetry\//) as string,
      [NAMES.gitlab]: expect.stringMatching(/^https:\/\/gitlab\.com\/acme\//) as string,
      [NAMES.key]: expect.stringMatching(/^key sha256:[0-9a-f]{64}$/) as string,
    });
  });

  test.each([
    ["gitlab", "identity_version_mismatch"],
    ["key", "statement_release_mismatch"],
  ] as const)("an older archive signed by %s cannot be replayed as a newer one", async (kind, code) => {
    const [older, newer] = [world.archiveOf(kind, "0.4.0"), world.archiveOf(kind, "0.5.0")];
    await mkdir(dirname(newer));
    for (const suffix of ["", ".sha256", ".sigstore.json"]) await copyFile(older + suffix, newer + suffix);
    expect(await fetched(kind, "0.5.0")).toBe(code);
  });

  test("an upload has the same rules, and may use the source's file names", async () => {
    const upload = (kind: Signer) =>
      myrctl(
        ["artifacts", "upload", dirname(world.archiveOf(kind, "0.6.0")), "--distribution", NAMES[kind]],
        world.env,
      );
    for (const kind of ["gitlab", "key"] as const) {
      await world.publish(kind, "0.6.0", "upstream");
      expect(await upload(kind)).toMatchObject({ code: 1, err: expect.stringContaining("upload_refused") as string });
      await world.sign(kind, "0.6.0", kind);
      expect(await upload(kind)).toMatchObject({ code: 0 });
    }
    expect(await rows("select file_name, state from artifacts where version = '0.6.0' order by 1")).toEqual([
      ["otelcol-acme_0.6.0_linux_amd64.tar.gz", "verified"],
      ["vendor_0.6.0_linux_amd64.tar.gz", "verified"],
    ]);
  });

  test("the guide's verify-bundle command accepts cosign's bundle for its version only", async () => {
    const [command] = commandsOf(`\`\`\`sh\n${blockOf(GUIDE, "verify-bundle")}\`\`\``);
    const exitCode = (version: string): Promise<number> => {
      const values = { $ARCHIVE: world.archiveOf("key", "0.4.0"), $DISTRIBUTION: NAMES.key, $VERSION: version };
      const args = (command?.args.slice(1) ?? []).map((word) =>
        word === "cosign.pub"
          ? join(world.root, word)
          : word.replace(/\$\w+/, (name) => values[name as keyof typeof values]),
      );
      return runVerifyBundle(args, { out: () => undefined, err: () => undefined });
    };
    expect([await exitCode("0.4.0"), await exitCode("0.5.0")]).toEqual([0, 1]);
  });

  test("upstream's otelcol-k8s has a snippet, which needs no nop receiver", async () => {
    const said = await myrctl(
      ["tokens", "create", "enrollment", "k8s", "--snippet", "--distribution", "otelcol-k8s"],
      world.env,
    );
    expect(said.out).toContain("service.AllowNoPipelines");
    expect(said.out).not.toMatch(/\bnop\b/);
  });

  test("there is no snippet for a distribution that is not declared", async () => {
    const said = await myrctl(
      ["tokens", "create", "enrollment", "x", "--snippet", "--distribution", "otelcol-acne"],
      world.env,
    );
    expect(said).toMatchObject({ out: "", err: expect.stringContaining("otelcol-acne") as string });
    expect(said.code).not.toBe(0);
  });

  test("the mirror's token is in no log, history or artifact record", async () => {
    const history = await world.client.workflow.getHandle(fetchId("gitlab", "0.4.0")).fetchHistory();
    const texts = [
      Buffer.from(proto.temporal.api.history.v1.History.encode(history).finish()).toString(),
      JSON.stringify(await rows("select a::text from artifacts a")),
      ...(await Promise.all(world.programs.map(({ logFile }) => readFile(logFile, "utf8")))),
    ];
    expect(texts[0]).toContain("gitlab.com/acme");
    for (const text of texts) expect(text).not.toContain(MIRROR_TOKEN);
  });
});
