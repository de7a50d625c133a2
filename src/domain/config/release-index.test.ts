import { expect, it } from "vitest";
import { stringify } from "yaml";
import { resolveIndex } from "../artifact/index-source.ts";
import { parseServerConfig } from "./server-config.ts";

const read = (artifacts: object) =>
  parseServerConfig(
    stringify({
      server: { publicUrl: "https://fleet.example.com" },
      secrets: { keyFile: "/key" },
      gitops: { url: "https://git.example.com/fleets.git" },
      artifacts: { trustedRootFile: "/root.json", stagingDir: "/staging", ...artifacts },
      depots: { controlTokenFile: "/control", readTokenFile: "/read" },
      database: { urlFile: "/database" },
    }),
    "server.yaml",
    {},
  );
const API = "https://api.github.com/repos/open-telemetry/opentelemetry-collector-releases/releases";
const FEED = "https://git.example.com/o/r/releases.atom";

it.each([
  [{}, API, undefined],
  [{ releasesTokenFile: "/token" }, API, { kind: "file", path: "/token" }],
  [{ releasesFeedUrl: FEED }, FEED, undefined],
  [{ sourceBaseUrl: "https://mirror.example.com/otel/" }, "https://mirror.example.com/otel/", undefined],
  [
    { distributions: [{ name: "acme", releasesFeedUrl: FEED, releasesTokenEnv: "T" }] },
    FEED,
    { kind: "env", name: "T" },
  ],
])("with %j, releases are listed at %s", (artifacts, url, token) => {
  const result = read(artifacts);
  const index = result.ok ? resolveIndex(result.settings.artifacts, "acme") : undefined;
  expect([index?.url, index?.credentials?.token]).toEqual([url, token]);
});

it.each([
  [{ releasesFeedUrl: `${FEED}?token=x` }, "releasesFeedUrl"],
  [{ releasesFeedUrl: "https://:word@git.example.com/" }, "releasesFeedUrl"],
  [{ releasesTokenFile: "/token", releasesTokenEnv: "T" }, "releasesTokenEnv"],
  [{ releasesFeedUrl: "http://git.example.com/", releasesTokenEnv: "T" }, "releasesTokenEnv"],
  [{ sourceBaseUrl: "file:///srv", releasesTokenEnv: "T" }, "releasesTokenEnv"],
  [{ sourceBaseUrl: "nowhere", releasesTokenEnv: "T" }, "sourceBaseUrl"],
  [{ distributions: [{ name: "acme", releasesFeedUrl: "file:///srv" }] }, "distributions.0.releasesFeedUrl"],
  [
    { releasesFeedUrl: "http://git.example.com/", distributions: [{ name: "acme", releasesTokenEnv: "T" }] },
    "distributions.0.releasesTokenEnv",
  ],
])("the artifacts settings %j are rejected", (artifacts, key) => {
  expect(read(artifacts)).toMatchObject({ ok: false, issues: [{ path: `artifacts.${key}` }] });
});
