import { expect, test } from "vitest";
import { UPSTREAM_ARCHIVE_PATH } from "./asset.ts";
import type { Distribution } from "./distribution.ts";
import { defaultIndexOf, indexesOf, resolveIndex, type IndexSettings } from "./index-source.ts";
import { isReleaseApi, nextPageOf, rateLimitMs } from "./release-api.ts";

const headers = (all: Record<string, string>) => (name: string) => all[name] ?? null;

test.each([
  ["https://github.com/o/r/releases/download/", "https://api.github.com/repos/o/r/releases", true],
  ["https://acme.ghe.com/o/r/releases/download", "https://api.acme.ghe.com/repos/o/r/releases", true],
  ["https://git.example/g/s/p/-/releases", "https://git.example/api/v4/projects/g%2Fs%2Fp/releases", true],
  [
    "https://git.example/api/v4/projects/7/packages/generic/col",
    "https://git.example/api/v4/projects/7/releases",
    true,
  ],
  ["https://mirror.example/o/r/releases/download", "https://mirror.example/o/r/releases/download/", false],
  ["file:///srv/g/-/releases", "file:///srv/g/-/releases/", false],
])("the releases of %s are listed at %s", (source, index, isApi) => {
  expect(defaultIndexOf(source)).toBe(index);
  expect(isReleaseApi(index)).toBe(isApi);
});

test.each([
  ['<https://a.example/r?page=1>; rel="prev", <https://a.example/r?page=3>; rel="next"', "https://a.example/r?page=3"],
  ["</r?page=2>; rel=next", "https://a.example/r?page=2"],
  ['<https://a.example/r?page=1>; rel="first", <https://a.example/r?page=9>; rel="last"', undefined],
  ['<https://a.example/r>; rel="next-archive"', undefined],
  ['<http://[>; rel="next"', undefined],
])("the next page, if any, is read from the Link header %s", (link, next) => {
  expect(nextPageOf(headers({ link }), "https://a.example/r")?.href).toBe(next);
});

test.each([
  [{ "x-ratelimit-remaining": "1", "x-ratelimit-reset": "4600" }, undefined],
  [{}, undefined],
  [{ "x-ratelimit-remaining": "0", "x-ratelimit-reset": "4600" }, 3_600_000],
  [{ "ratelimit-remaining": "0", "ratelimit-reset": "1120" }, 120_000],
  [{ "retry-after": "300", "x-ratelimit-remaining": "12", "x-ratelimit-reset": "4600" }, 300_000],
  [{ "x-ratelimit-remaining": "0", "x-ratelimit-reset": "5" }, 60_000],
  [{ "retry-after": "soon" }, 60_000],
  [{ "retry-after": "1e99" }, 86_400_000],
])("the headers %j forbid requests for %s ms", (all, waitMs) => {
  expect(rateLimitMs(headers(all), 1_000_000)).toBe(waitMs);
});

const secret = (name: string) => ({ kind: "env", name }) as const;
const UPSTREAM = "https://github.com/o/r/releases/download";
const API = "https://api.github.com/repos/o/r/releases";
function settingsWith(declared: Partial<Distribution>): IndexSettings {
  const trust = { trustedRootFile: "", certificateIdentityRegexp: "", certificateOidcIssuer: "" };
  const acme = { name: "acme", sourceBaseUrl: UPSTREAM, archivePath: UPSTREAM_ARCHIVE_PATH, binary: "acme", trust };
  return {
    ...trust,
    sourceBaseUrl: UPSTREAM,
    releasesToken: secret("SHARED"),
    distributions: [{ ...acme, ...declared }],
  };
}
const mirror = { sourceBaseUrl: "https://m.example/acme", credentials: { token: secret("MIRROR") } };

test.each<[string, Partial<Distribution>, string, string | undefined]>([
  ["the shared source", {}, API, "SHARED"],
  ["its own feed", { releasesFeedUrl: "https://f.example/a.atom" }, "https://f.example/a.atom", undefined],
  ["its own source", { sourceBaseUrl: mirror.sourceBaseUrl }, "https://m.example/acme/", undefined],
  ["a private mirror", mirror, "https://m.example/acme/", "MIRROR"],
  [
    "a private mirror and a feed elsewhere",
    { ...mirror, releasesFeedUrl: "https://f.example/" },
    "https://f.example/",
    undefined,
  ],
  ["its own token", { ...mirror, releasesToken: secret("OWN") }, "https://m.example/acme/", "OWN"],
])("a distribution with %s sends only the token that belongs to its list", (_, declared, url, token) => {
  const index = resolveIndex(settingsWith(declared), "acme");
  expect([index.url, index.credentials?.token]).toEqual([url, token && secret(token)]);
});

test("distributions with the same list share one request", () => {
  const settings = settingsWith({ ...mirror, archivePath: "{version}/a_{version}_{arch}.tar.gz" });
  expect(indexesOf(settings, ["otelcol-k8s", "acme", "otelcol-contrib", "acme"])).toMatchObject([
    { distributions: ["acme"], bareVersions: true },
    { url: API, distributions: ["otelcol-contrib", "otelcol-k8s"], bareVersions: false },
  ]);
});
