/**
 * Rows of three depots and four artifacts: one fully replicated, two with missing copies, and one that failed
 * verification.
 */
import type { Pool } from "../../../src/store/database.ts";
import { transaction } from "../../../src/store/database.ts";
import {
  depotAnswered,
  depotSilent,
  openExecution,
  readWantedSet,
  registerDepot,
} from "../../../src/store/depot/depots.ts";

const MIB = 1024 ** 2;
export const DIGESTS = { amd64: "a1".repeat(32), arm64: "b2".repeat(32), old: "c3".repeat(32) } as const;
const VERIFIED = {
  identity:
    "https://github.com/open-telemetry/opentelemetry-collector-releases/.github/workflows/base-release.yaml@refs/tags/v0.162.0",
  issuer: "https://token.actions.githubusercontent.com",
  repository: "open-telemetry/opentelemetry-collector-releases",
  logIndex: "184467440",
  signedAt: ["2026-11-20T08:15:00Z"],
};

export async function insertArtifacts(pool: Pool): Promise<void> {
  await pool.query(
    `insert into releases (distribution, version) values ('otelcol-contrib', '0.162.0'), ('otelcol-contrib', '0.160.2'), ('otelcol-contrib', '0.163.0')`,
  );
  await pool.query(
    `insert into artifacts (distribution, version, os, arch, file_name, source_url, sha256, size_bytes, state, wanted, verification,
       error_code, error_message)
     values
       ('otelcol-contrib', '0.162.0', 'linux', 'amd64', 'otelcol-contrib_0.162.0_linux_amd64.tar.gz', 'https://example.com/a', decode($1, 'hex'), $4, 'verified', true, $6, null, null),
       ('otelcol-contrib', '0.162.0', 'linux', 'arm64', 'otelcol-contrib_0.162.0_linux_arm64.tar.gz', 'https://example.com/b', decode($2, 'hex'), $5, 'verified', true, $6, null, null),
       ('otelcol-contrib', '0.160.2', 'linux', 'amd64', 'otelcol-contrib_0.160.2_linux_amd64.tar.gz', 'https://example.com/c', decode($3, 'hex'), $5, 'verified', true, $6, null, null),
       ('otelcol-contrib', '0.163.0', 'windows', 'amd64', 'otelcol-contrib_0.163.0_windows_amd64.tar.gz', 'https://example.com/d', null, null, 'failed', false, null, 'signature_invalid', 'no certificate fits')`,
    [DIGESTS.amd64, DIGESTS.arm64, DIGESTS.old, 61 * MIB, 58 * MIB, JSON.stringify(VERIFIED)],
  );
  for (const [nodeId, zone] of [
    ["depot-1", "eu"],
    ["depot-2", "eu"],
    ["depot-3", "us"],
  ] as const)
    await registerDepot(pool, {
      nodeId,
      zone,
      controlUrl: `https://${nodeId}.example.com:9443`,
      readUrl: `https://${nodeId}.example.com`,
    });
  const { epoch, generation } = await readWantedSet(pool);
  await openExecution(pool, { id: "replication-1", cause: "a release was verified", epoch, generation });
  const answer = (nodeId: string, copies: { sha256: string; disks: number }[]): Promise<unknown> =>
    transaction(pool, (tx) =>
      depotAnswered(tx, nodeId, {
        execution: "replication-1",
        generation,
        disks: ["/var/lib/a", "/var/lib/b"].map((path) => ({ path, state: "ok", freeBytes: 40 * 1024 * MIB })),
        copies,
      }),
    );
  await answer(
    "depot-1",
    Object.values(DIGESTS).map((sha256) => ({ sha256, disks: 2 })),
  );
  await answer("depot-2", [
    { sha256: DIGESTS.amd64, disks: 2 },
    { sha256: DIGESTS.arm64, disks: 1 },
  ]);
  await answer("depot-3", [{ sha256: DIGESTS.amd64, disks: 2 }]);
  await depotSilent(pool, "depot-3", "depot_unreachable: connection refused");
}
