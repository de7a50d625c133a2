/** Compares the defaults and texts that the updater protocol specifies with those that the updater produces. */
import { describe, expect, it } from "vitest";
import { CONTRACT_DEFAULTS } from "../domain/brand.ts";
import { failure } from "../domain/errors.ts";
import { checkRedirect } from "../domain/updater/allowed-url.ts";
import {
  beginAttempt,
  stepDone,
  stepFailed,
  supervisorStopping,
  type RunningAttempt,
} from "../domain/updater/attempt.ts";
import { evaluateVersion } from "../domain/updater/downgrade.ts";
import { beginReport, closeInterrupted, toComponentHealth } from "../domain/updater/health-report.ts";
import { decideOffer } from "../domain/updater/offer.ts";
import { boundedText } from "../domain/updater/step-error.ts";
import { describeUpdater } from "./opamp/attributes.ts";
import { parseUpdaterConfig, type UpdaterSettings } from "./config.ts";
import { Layout } from "./disk/layout.ts";
import { systemFiles } from "./disk/files.ts";
import { healthOf } from "./opamp/report-status.ts";

function settingsOf(endpoint = "wss://fleet.example.com/v1/opamp"): UpdaterSettings {
  const read = parseUpdaterConfig(
    `server: { endpoint: "${endpoint}", tokenFile: /t }
stateDir: /s
installDir: /i
supervisor: { manager: systemd, service: opampsupervisor, storageDir: /p }
`,
    "updater.yaml",
  );
  if (!read.ok) throw new Error(JSON.stringify(read.issues));
  return read.settings;
}
const { update, supervisor } = settingsOf();

describe("the default matches the updater protocol", () => {
  it.each<[words: string, ours: unknown, contract: unknown]>([
    ["Size is limited (default 1 GiB)", update.maxArchiveBytes, 2 ** 30],
    ["a stalled read fails after the idle timeout (default 60 seconds)", update.idleTimeout, 60_000],
    ["failedRetryBackoff (default 10 minutes)", update.failedRetryBackoff, 10 * 60_000],
    ["prune old versions beyond keepVersions (default 2)", update.keepVersions, 2],
    ["healthSuccesses consecutive successes (default 3)", update.healthSuccesses, 3],
    ["at healthInterval (default 5 seconds)", update.healthInterval, 5_000],
    ["within healthTimeout (default 120 seconds)", update.healthTimeout, 120_000],
    ["requireSignature is true (the default)", update.requireSignature, true],
    ["Unless update.allowDowngrade is set", update.allowDowngrade, false],
    ["with the issuer", update.certificateOidcIssuer, "https://token.actions.githubusercontent.com"],
    ["trustedRootFile or, when empty, the public Sigstore TUF repository", update.trustedRootFile, ""],
    ["The file is re-read about once a minute", supervisor.stateReadInterval, 60_000],
    ["If the list is empty", update.allowedUrlPrefixes, ["https://fleet.example.com/api/v1/artifacts/"]],
    ["(Linux and containers: activation symlink)", update.activation, "symlink"],
    ["at most 1000 characters", boundedText("x".repeat(2_000)).length, 1_000],
    ["limited to five hops", CONTRACT_DEFAULTS.maxRedirects, 5],
  ])("rule: %s", (_, ours, contract) => {
    expect(ours).toEqual(contract);
  });
});

const versions = { version: "0.162.0", from: "0.161.0" };
/** An attempt that has stopped the supervisor and reached its health check. */
const checking: RunningAttempt = {
  ...supervisorStopping({ ...beginAttempt(), step: "installing" }),
  step: "health_check",
};
function rolledBack(): string {
  const back = stepFailed(checking, "health: 503", versions);
  const end = back.kind === "running" ? stepDone(back, versions) : back;
  return end.kind === "ended" ? (end.cause ?? "") : "";
}
const refusal = (verdict: { allowed: boolean; because?: string }): string => verdict.because ?? "";
const health = (over: Partial<Parameters<typeof healthOf>[0]>) =>
  healthOf({ startNanos: 1n, statusNanos: 1n, updating: false, lastFailure: "", attempt: undefined, ...over });
const attributesAt = (endpoint: string) =>
  describeUpdater(settingsOf(endpoint), {
    version: "1.2.3",
    instanceUid: "uid",
    collectorUid: undefined,
    collectorInstalled: true,
  }).nonIdentifyingAttributes;

describe("the output matches the updater protocol", () => {
  const foreign = { name: "otelcol", topLevel: true, version: "v1.0.0", contentHash: "c", packageHash: "p" };
  const idle = { running: undefined, installed: undefined, backoffOf: () => undefined };
  const offered = decideOffer({ allPackagesHash: "a", packages: [foreign] }, idle);
  const cutOff = closeInterrupted(beginReport(versions, 1n), "install: interrupted by a restart", 2n);
  it.each<[words: string, ours: unknown, contract: unknown]>([
    [
      "update to v… failed: …; rolled back to v…",
      rolledBack(),
      "update to v0.162.0 failed: health: 503; rolled back to v0.161.0",
    ],
    ["last update failed: …", health({ lastFailure: "health: 503" }).lastError, "last update failed: health: 503"],
    ["status StatusUpdating during an attempt", health({ updating: true }).status, "StatusUpdating"],
    [
      "legacy signature format not supported (needs online Rekor)",
      failure("signature_legacy", undefined).message,
      "legacy signature format not supported (needs online Rekor)",
    ],
    ["unsupported package", offered.do === "refuse" && offered.because, /^unsupported package/],
    ["closed as failed (interrupted)", `${cutOff.status} ${cutOff.error}`, /^failed .*interrupted/],
    [
      "offers below the floor",
      refusal(evaluateVersion("v1.0.0", undefined, { allowDowngrade: true, minimumVersion: "1.0.1" })),
      /minimumVersion.*1\.0\.1/,
    ],
    [
      "older than the active version",
      refusal(evaluateVersion("v1.0.0", { version: "1.0.1" }, { allowDowngrade: false })),
      /^(?=.*1\.0\.0).*1\.0\.1/,
    ],
    [
      "a redirect from https to http is refused",
      refusal(checkRedirect("https://a/x", "http://a/x", 1, ["http://a"])),
      /\bhttps\b/,
    ],
    ["limited to five hops", refusal(checkRedirect("https://a/x", "https://a/x", 6, ["https://a"])), /\b5\b/],
    [
      "server_endpoint: the port always explicit",
      attributesAt("ws://fleet.example.com:8080/v1/opamp").get("dev.myriarch.updater.server_endpoint"),
      "ws://fleet.example.com:8080",
    ],
    ["install_method binary", attributesAt("ws://a/b").get("dev.myriarch.updater.install_method"), "binary"],
    [
      "<installDir>/versions/<version>/<binary>",
      layout("symlink").versionBinary("0.162.0"),
      "/i/versions/0.162.0/otelcol",
    ],
    ["current/<binary>", layout("symlink").stable, "/i/current/otelcol"],
    ["bin/<binary>", layout("copy").stable, "/i/bin/otelcol"],
  ])("rule: %s", (_, ours, contract) => {
    if (contract instanceof RegExp) expect(ours).toMatch(contract);
    else expect(ours).toEqual(contract);
  });

  it("the attempt's health component has the children version, from, and one for each step", () => {
    const { componentHealthMap } = toComponentHealth(beginReport(versions, 1n));
    expect(Array.from(componentHealthMap, ([key, { status }]) => `${key}=${status}`)).toEqual([
      "version=v0.162.0",
      "from=v0.161.0",
      "step:downloading=running",
    ]);
  });
});

function layout(activation: "symlink" | "copy"): Layout {
  return new Layout({ installDir: "/i", binary: "otelcol", activation }, systemFiles);
}
