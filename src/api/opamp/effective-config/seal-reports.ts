/** Masks and encrypts reported configurations. Nothing else may store one. */
import { setImmediate } from "node:timers/promises";
import { readSentBodies, type Reporting, type SealedReport } from "../../../store/agent/agent-config.ts";
import type { Pool } from "../../../store/database.ts";
import type { StoredFile } from "./effective-config.ts";
import type { ConfigCipher } from "./encryption.ts";
import type { MaskConfig, Reporter } from "./mask-config.ts";

export type Report = { agent: Reporting; files: readonly StoredFile[] };
/** Resolves with the results by UID. */
export type SealReports = (reports: readonly Report[]) => Promise<Map<string, SealedReport>>;
type Deps = { pool: Pool; seal: ConfigCipher; maskConfig: MaskConfig; onError: (error: unknown) => void };

/** Parsing YAML blocks the event loop, so it yields after this time. */
const SLICE_MS = 10;

export function createSealReports({ pool, seal, maskConfig, onError }: Deps): SealReports {
  const sealOne = ({ agent, files }: Report, from: Reporter): SealedReport => {
    const sealed = ({ files: stored, ...facts }: ReturnType<MaskConfig>): SealedReport => ({
      ...facts,
      sealed: seal.seal(Buffer.from(JSON.stringify(stored))),
    });
    try {
      return sealed(maskConfig(files, from));
    } catch (error) {
      // Store it as unreadable, or this report would fail every later batch.
      onError(new Error(`failed to mask the effective configuration of agent ${agent.uid}`, { cause: error }));
      return sealed(maskConfig([{ name: "", body: "" }], from));
    }
  };
  return async (reports) => {
    const managed = reports.flatMap(({ agent }) => (agent.kind === "watched" ? [] : agent));
    const sent = managed.length === 0 ? undefined : await readSentBodies(pool, managed);
    const results = new Map<string, SealedReport>();
    let untilMs = performance.now() + SLICE_MS;
    for (const report of reports) {
      const { uid, kind, attributes } = report.agent;
      results.set(uid, sealOne(report, kind === "watched" ? { attributes } : { sent: sent?.get(uid) ?? [] }));
      if (performance.now() < untilMs) continue;
      await setImmediate();
      untilMs = performance.now() + SLICE_MS;
    }
    return results;
  };
}
