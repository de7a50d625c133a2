/**
 * Fetches and verifies the archive of a rollback target. No user asked for this release, so a failure is only logged,
 * and the artifact's row is created only after the download succeeds.
 */
import { cancellationSignal, heartbeat } from "@temporalio/activity";
import { assetName, assetUrls, type ArtifactRef } from "../../domain/artifact/asset.ts";
import { resolveDistribution } from "../../domain/artifact/distribution.ts";
import { ROLLBACK_FETCH } from "../../domain/artifact/rollback-fetch.ts";
import { isFailure } from "../../domain/errors.ts";
import * as rows from "../../store/artifact/artifacts.ts";
import { noteEnded, noteProgress, readRollbackFetches } from "../../store/artifact/rollback-fetches.ts";
import { markReversible } from "../../store/rollout/rollback-archives.ts";
import { startFetch } from "../start-workflows.ts";
import { downloadVerified, type ArtifactDeps } from "./artifact-download.ts";

type Admit = (id: string, proved: rows.VerificationRecord) => Promise<void>;

/** Leaves half of a worker's `io` slots to Git and to the archives that rollouts install. */
const AT_ONCE = 2;

export function createRollbackFetcher(deps: ArtifactDeps, admit: Admit) {
  let running = 0;
  return async (ref: ArtifactRef): Promise<{ code: string | null }> => {
    if (running >= AT_ONCE) return { code: "busy" };
    running += 1;
    return fetchOnce(deps, ref, admit).finally(() => (running -= 1));
  };
}

async function fetchOnce(deps: ArtifactDeps, ref: ArtifactRef, admit: Admit): Promise<{ code: string | null }> {
  const { pool, client, now, log } = deps;
  try {
    const [state] = await readRollbackFetches(pool, [ref]);
    if (state?.archive === "missing") await download(deps, ref, admit);
    await markReversible(pool, ref, now());
    await noteEnded(pool, ref, { isFinal: true });
    return { code: state?.archive === "revoked" ? "artifact_revoked" : null };
  } catch (error) {
    cancellationSignal().throwIfAborted();
    if (!isFailure(error)) throw error;
    const { code, message, handling } = error;
    const isExpected = code === "artifact_incomplete" || code === "artifact_unreachable";
    log[isExpected ? "info" : "warn"]({ ...ref, code, cause: message }, "rollback archive is unavailable");
    await noteEnded(pool, ref, { isFinal: handling === "halt" });
    // A try that failed after it had opened the row must not leave it `fetching` forever.
    if ((await rowOf(deps, ref))?.state === "fetching") await startFetch(client, ref);
    return { code };
  }
}

const rowOf = ({ pool }: ArtifactDeps, ref: ArtifactRef) =>
  rows.artifactFor(pool, ref.distribution, ref.version, ref.os, ref.arch);

async function download(deps: ArtifactDeps, ref: ArtifactRef, admit: Admit): Promise<void> {
  const { pool, now, staging } = deps;
  const { sourceBaseUrl, archivePath } = resolveDistribution(deps.settings, ref.distribution);
  const file = { fileName: assetName(ref), sourceUrl: assetUrls(sourceBaseUrl, ref, archivePath).archive };
  const { sha256 = null, verification = null } = (await rowOf(deps, ref)) ?? {};
  const { downloaded, files, proved } = await downloadVerified(
    deps,
    { ...ref, ...file, id: file.fileName, sha256, verification },
    // A source that hangs must not keep the worker's slot from other downloads.
    { progress: progressOf(deps), answerWithinMs: 2 * ROLLBACK_FETCH.silenceMs },
  );
  const row = await rows.openArtifact(pool, ref, file);
  // An upload or an ordinary fetch was faster.
  if (row.state === "verified") return staging.discard(downloaded);
  await rows.artifactTried(pool, row.id, now());
  await rows.artifactFetched(pool, row.id, files);
  await staging.place(downloaded);
  await admit(row.id, proved);
}

function progressOf({ pool, now, log }: ArtifactDeps): (bytes: number) => void {
  let notedMs = 0;
  return (bytes) => {
    heartbeat({ bytes });
    if (now().getTime() - notedMs < ROLLBACK_FETCH.silenceMs / 10) return;
    notedMs = now().getTime();
    noteProgress(pool, now()).catch((err: unknown) => log.warn({ err }, "download progress was not recorded"));
  };
}
