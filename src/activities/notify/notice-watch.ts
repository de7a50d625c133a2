/**
 * The checks of the `notice-watch` workflow: the certificates of this server, depots and hosts, tokens, and the audit
 * log's hash chain. Each finding becomes one notice or notification.
 */
import type { Logger } from "pino";
import { expiringClientCertificates } from "../../domain/agents/client-certificates.ts";
import { expiringSoon, type CertificateFact, type Lifetime, type TokenFact } from "../../domain/notices.ts";
import type { AuditRetention } from "../../domain/access/audit-retention.ts";
import { verifyAudit } from "../../store/auth/audit-read.ts";
import { transaction, type Pool } from "../../store/database.ts";
import { listDepots } from "../../store/depot/depots.ts";
import {
  forgetOtherPlaces,
  forgetOtherTokens,
  noteCertificate,
  noteOutsideToken,
  noteWatchedHead,
  readCertificates,
  readClientCertificates,
  readEndingTokens,
  readWatchedHead,
} from "../../store/notify/expiring.ts";
import { openNotice } from "../../store/notify/notices.ts";
import { noteNotification } from "../../store/notify/notifications.ts";
import { withActivityFailures } from "../artifact/artifact-failure.ts";
import type { SeenCertificate } from "./read-certificate.ts";

/** What the server's configuration names, and can expire. */
export type Expiring = {
  certificates: () => Promise<{ place: string; read: () => Promise<SeenCertificate> }[]>;
  tokens: (Pick<TokenFact, "what" | "name"> & { read: () => Promise<Lifetime> })[];
  oldRoots: () => Promise<{ file: string; sha256: string; message: string }[]>;
};
export type NoticeWatchDeps = {
  pool: Pool;
  now: () => Date;
  log: Pick<Logger, "warn" | "error">;
  readCertificate: (url: URL) => Promise<SeenCertificate>;
  /** This server's URLs. The certificates of https URLs are checked. */
  addresses: { publicUrl: string; agentBaseUrls: readonly string[] };
  configured?: Expiring;
  retention?: AuditRetention;
};
export type NoticeActivities = ReturnType<typeof createNoticeActivities>;
export type Watched = { certificates: number; unread: string[]; opened: number };

export function createNoticeActivities(deps: NoticeWatchDeps) {
  return withActivityFailures(
    {
      /** Opens a notice and notifies once for each certificate or token that expires soon. */
      watchExpiry: () => watchExpiry(deps),
      /** Notifies once if the audit log's hash chain fails verification. */
      watchAudit: () => watchAudit(deps),
    },
    deps.log,
  );
}

async function watchExpiry(deps: NoticeWatchDeps): Promise<Watched> {
  const { pool, now } = deps;
  const read = await recordCertificates(deps);
  await recordTokens(deps);
  for (const { sha256, ...data } of (await deps.configured?.oldRoots()) ?? [])
    await noteNotification(pool, { key: `trusted_root_old:${sha256}`, kind: "trusted_root_old", at: now(), data });
  const facts = { certificates: await readCertificates(pool), tokens: await readEndingTokens(pool) };
  const soon = expiringSoon(facts, now().getTime());
  let opened = 0;
  for (const it of soon.certificates) if (await tellCertificate(deps, it)) opened += 1;
  for (const it of soon.tokens) if (await tellToken(deps, it)) opened += 1;
  return { ...read, opened };
}

/** The addresses by display name, deduplicated because agents often download from the public URL. */
async function placesOf({ pool, addresses }: NoticeWatchDeps): Promise<Map<string, URL>> {
  const named: [string, string][] = [
    ...[addresses.publicUrl, ...addresses.agentBaseUrls].map((url): [string, string] => ["server", url]),
    ...(await listDepots(pool)).flatMap(({ nodeId, controlUrl, readUrl }) =>
      [controlUrl, readUrl].map((url): [string, string] => [`depot ${nodeId}`, url]),
    ),
  ];
  const places = new Map<string, URL>();
  for (const [name, text] of named) {
    const url = URL.parse(text);
    if (url?.protocol === "https:") places.set(`${name} ${url.hostname}:${url.port === "" ? 443 : url.port}`, url);
  }
  return places;
}

/** An unreadable place keeps its last known certificates. Outages are reported elsewhere. */
async function recordCertificates(deps: NoticeWatchDeps): Promise<Omit<Watched, "opened">> {
  const { pool, log, now } = deps;
  const sources = [
    ...Array.from(await placesOf(deps), ([place, url]) => ({ place, read: () => deps.readCertificate(url) })),
    ...((await deps.configured?.certificates()) ?? []),
  ];
  const [unread, kept, fingerprints] = [[] as string[], [] as string[], new Set<string>()];
  for (const source of sources) {
    const [own, ofAuthority] = [source.place, `the CA of ${source.place}`];
    const seen = await source.read().catch((err: unknown) => {
      log.warn({ err, place: own }, "could not read the TLS certificate");
      unread.push(own);
      kept.push(own, ofAuthority);
      return undefined;
    });
    for (const [place, it] of [
      [own, seen],
      [ofAuthority, seen?.authority],
    ] as const) {
      // A certificate that several places share is announced for the first.
      if (it === undefined || fingerprints.has(it.fingerprint)) continue;
      fingerprints.add(it.fingerprint);
      kept.push(place);
      await noteCertificate(pool, { ...it, place, fromMs: it.startsAt.getTime(), toMs: it.expiresAt.getTime() }, now());
    }
  }
  for (const it of expiringClientCertificates(await readClientCertificates(pool), now().getTime())) {
    kept.push(it.place);
    await noteCertificate(pool, it, now());
  }
  await forgetOtherPlaces(pool, kept);
  return { certificates: sources.length - unread.length, unread };
}

async function recordTokens({ pool, log, configured }: NoticeWatchDeps): Promise<void> {
  const kept: string[] = [];
  for (const { what, name, read } of configured?.tokens ?? []) {
    const lifetime = await read().catch((err: unknown): Lifetime => {
      log.warn({ err, setting: name }, "could not find out when the token expires");
      return "unknown";
    });
    if (lifetime !== "unlimited") kept.push(name);
    if (typeof lifetime === "object") await noteOutsideToken(pool, { what, name, ...lifetime });
  }
  await forgetOtherTokens(pool, kept);
}

function tellCertificate({ pool, now }: NoticeWatchDeps, it: CertificateFact): Promise<boolean> {
  const { place, subject, fingerprint } = it;
  const expiresAt = new Date(it.toMs).toISOString();
  return transaction(pool, async (tx) => {
    if (!(await openNotice(tx, "certificate_expiring", { place, subject, fingerprint, expiresAt }, now())))
      return false;
    const key = `certificate_expiring:${place} ${fingerprint}`;
    await noteNotification(tx, { key, kind: "certificate_expiring", at: now(), data: { place, subject, expiresAt } });
    return true;
  });
}

function tellToken({ pool, now }: NoticeWatchDeps, { what, id, name, toMs }: TokenFact): Promise<boolean> {
  const expiresAt = new Date(toMs).toISOString();
  return transaction(pool, async (tx) => {
    if (!(await openNotice(tx, "token_expiring", { what, id, name, expiresAt }, now()))) return false;
    const key = `token_expiring:${what}/${id}`;
    await noteNotification(tx, { key, kind: "token_expiring", at: now(), data: { what, name, expiresAt } });
    return true;
  });
}

/** Checks against the last verified head, to detect a truncated log. That head advances only if the chain is intact. */
async function watchAudit({ pool, now, log, retention }: NoticeWatchDeps): Promise<{ whole: boolean; rows: number }> {
  const known = await readWatchedHead(pool);
  const verdict = await verifyAudit(pool, { head: known, retention, now: now() });
  if (verdict.ok) {
    await noteWatchedHead(pool, verdict.head?.hash ?? null, now());
    return { whole: true, rows: verdict.rows };
  }
  const { because, rows } = verdict;
  const seq = verdict.seq?.toString() ?? null;
  log.error({ seq, because }, "audit log hash chain verification failed");
  const key = `audit_broken:${because}:${seq ?? known ?? ""}`;
  await noteNotification(pool, { key, kind: "audit_broken", at: now(), data: { seq, because } });
  return { whole: false, rows };
}
