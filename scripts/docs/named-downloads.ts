/** Finds the downloads that a page, a deployment file or a source file names. */
import type { Download, DownloadKind } from "../../src/domain/downloads.ts";

export type NamedDownload = Pick<Download, "kind" | "name">;

/** Upstream's versions. Ours, and those of a custom distribution, have other forms. */
const VERSION = String.raw`v?(0\.\d{3}\.\d+)`;
const IMAGE = String.raw`([a-z][\w./-]*:\w[\w.-]*)`;

const PATTERNS: readonly [DownloadKind, string][] = [
  ["action", String.raw`\buses: *["']?([\w./-]+@[\w.-]+)`],
  ["image", String.raw`(?:^FROM (?:--\S+ )?|--from=|\b(?:image|container): *["']?)${IMAGE}`],
  ["image", String.raw`\b(?:docker|podman) (?:pull|run)\b.* ${IMAGE}(?:\s|$)`],
  ["image", String.raw`\b((?:(?:docker|ghcr|quay)\.io|otel|temporalio)/[\w./-]+:\d[\w.-]*\w)`],
  ["supervisor", String.raw`(?:supervisor_version|SUPERVISOR_VERSION)(?:=|: *)["']?${VERSION}`],
  ["supervisor", String.raw`opampsupervisor(?:_|/|%2F)${VERSION}`],
  ["supervisor", String.raw`[Ss]upervisor ${VERSION} is recommended`],
  ["collector", String.raw`\b(?:target|default|appVersion|tag): *["']?${VERSION}`],
  ["collector", String.raw`\b(?:COLLECTOR_)?VERSION(?:=|:-)["']?${VERSION}`],
  ["collector", String.raw`(?:\bchoose \S+ |--upgrade-to |\bs/[\d.]+/|/download/|\bmirror/)${VERSION}`],
];

const ADDRESS = /https?:\/\/[\w.-]+(?:\/[\w%./@+-]*[\w/])?/g;
const FILE_ADDRESS = /\/download\b|\/temporalio$|\/\/(?:raw|dl|get|tuf)[.-]|\.(?:deb|rpm|msi|exe|tgz|gz|xz|zip|sh)$/;
const FETCHING_COMMAND = /\b(?:curl|wget|Invoke-WebRequest|git clone|helm repo add|kubectl apply)\b/;
/** The user's own hosts and builds. */
const OWN = /\bexample\b|\/\/(?:[\w-]+|127\.0\.0\.1)(?:\/|$)|^(?:myriarch|otelcol-managed):/;

export function downloadsOf(file: string): NamedDownload[] {
  const text = withArguments(file);
  const named = PATTERNS.flatMap(([kind, pattern]) =>
    Array.from(text.matchAll(new RegExp(pattern, "gm")), ([, name = ""]) => ({ kind, name })),
  );
  const addresses = text
    .split("\n")
    .flatMap((line) =>
      (line.match(ADDRESS) ?? [])
        .filter((name) => FILE_ADDRESS.test(name) || FETCHING_COMMAND.test(line))
        .map((name): NamedDownload => ({ kind: "address", name })),
    );
  return [...named, ...addresses].filter(({ name }) => !OWN.test(name));
}

/** Replaces the build arguments of a Dockerfile with their defaults. */
const withArguments = (file: string): string =>
  Array.from(file.matchAll(/^ARG (\w+)=(\S+)$/gm)).reduce(
    (text, [, name = "", value = ""]) => text.replaceAll(`\${${name}}`, value),
    file,
  );
