/**
 * The request to a webhook executor for one host. It depends only on stored rows, so every retry is the same. The key
 * identifies target, attempt and direction, so that receivers can drop duplicates.
 */
export type WebhookFacts = {
  fleet: string;
  n: number;
  host: string;
  attempt: number;
  direction: "forward" | "back" | "take_back";
  hostName: string;
  os: string;
  arch: string;
  distribution: string;
  version: string;
  executor: string;
  archive: { fileName: string; sha256: string } | null;
  params: Record<string, unknown>;
};

type Key = Pick<WebhookFacts, "fleet" | "n" | "host" | "attempt" | "direction">;
export const webhookKey = ({ fleet, n, host, attempt, direction }: Key): string =>
  `${fleet}/${n}/${host}/${attempt}/${direction}`;

/** Within one version, fields may be added, but never changed or removed. */
const BODY_VERSION = 1;

export const webhookBodyOf = (it: WebhookFacts): string =>
  JSON.stringify({
    v: BODY_VERSION,
    id: webhookKey(it),
    kind: "install",
    executor: it.executor,
    fleet: it.fleet,
    rollout: it.n,
    attempt: it.attempt,
    direction: it.direction,
    host: { uid: it.host, name: it.hostName, os: it.os, arch: it.arch },
    distribution: it.distribution,
    version: it.version,
    archive: it.archive,
    params: it.params,
  });
