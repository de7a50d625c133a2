/** Decides where the releases of each distribution are listed, and with which credentials. */
import {
  resolveDistribution,
  type DistributionSettings,
  type IndexKeys,
  type MirrorCredentials,
} from "./distribution.ts";
import { releaseApiOf } from "./release-api.ts";

export type IndexSettings = DistributionSettings & IndexKeys;

export type IndexSource = {
  url: string;
  /** Send these only to the origin of `url`. */
  credentials?: MirrorCredentials;
  /** Whether a name without the `v` prefix, such as `1.2.3`, also counts as a release. */
  bareVersions: boolean;
};

/** A distribution that shares the source of the `artifacts` section also shares its list, unless it names another. */
export function resolveIndex(settings: IndexSettings, name: string): IndexSource {
  const own = resolveDistribution(settings, name);
  const shared: IndexKeys =
    own.sourceBaseUrl === settings.sourceBaseUrl && own.releasesFeedUrl === undefined ? settings : {};
  const url = own.releasesFeedUrl ?? shared.releasesFeedUrl ?? defaultIndexOf(own.sourceBaseUrl);
  const token = own.releasesToken ?? shared.releasesToken;
  const isAtMirror = new URL(url).origin === new URL(own.sourceBaseUrl).origin;
  const credentials = token === undefined ? (isAtMirror ? own.credentials : undefined) : { token };
  return { url, ...(credentials && { credentials }), bareVersions: !own.archivePath.startsWith("v{version}/") };
}

/** A directory listing needs the trailing slash: without it, servers redirect or list nothing. */
export const defaultIndexOf = (sourceBaseUrl: string): string =>
  releaseApiOf(sourceBaseUrl) ?? `${sourceBaseUrl.replace(/\/+$/, "")}/`;

export type SharedIndex = IndexSource & { distributions: string[] };

/** One entry per URL, so that distributions with the same list cost one request. */
export function indexesOf(settings: IndexSettings, names: readonly string[]): SharedIndex[] {
  const resolved = [...new Set(names)].toSorted().map((name) => ({ name, ...resolveIndex(settings, name) }));
  return Array.from(
    Map.groupBy(resolved, ({ url }) => url),
    ([url, group]) => {
      const credentials = group.find((it) => it.credentials !== undefined)?.credentials;
      const bareVersions = group.some((it) => it.bareVersions);
      return { url, ...(credentials && { credentials }), bareVersions, distributions: group.map((it) => it.name) };
    },
  );
}
