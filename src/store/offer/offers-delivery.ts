/**
 * Reads open offers, with their rollout's holds, for the process that has the agent's connection. It first takes a
 * shared lock on the rollout's row: a pause that commits earlier is visible, and a later one finds `sent_at` set.
 * Freezes are ordered the same way by their own lock. Code that opens or closes offers must lock in the same order:
 * rollout, then offer.
 */
import { CHANNELS } from "../../domain/channels.ts";
import type { OfferFacts, OfferDirection } from "../../domain/agents/offer-check.ts";
import { installBlockers } from "../../domain/first-install/choose-release.ts";
import type { SendingFacts } from "../../domain/rollout/admission/admit.ts";
import { CONFIG_STATUS } from "../../domain/rollout/attempt/attempt-facts.ts";
import {
  blocker,
  blockersOf,
  blocking,
  freezeBlockers,
  intentOf,
  type Blockable,
  type Blocker,
  type Intent,
} from "../../domain/rollout/blockers.ts";
import { frozenAt } from "../../domain/rollout/freeze.ts";
import type { RolloutState } from "../../domain/rollout/phases.ts";
import { readFleetFacts, type FleetRows } from "../agent/first-installs.ts";
import { changeAttempts } from "../attempts/write-attempts.ts";
import { notify, type Db } from "../database.ts";
import { lockAgainstFreeze, readFreezes } from "../freeze/freezes.ts";
import { credentialFleets, withinLimit } from "../auth/fleet-limit.ts";
import { awaitsRestoreCheck } from "../restore-check/outage.ts";
import { AWAITS_STOP } from "../stops/api-processes.ts";

export type OfferedArtifact = { id: string; fileName: string; sha256: Buffer; bundle: string };
export type OpenOffer = {
  id: string;
  /** UID of the collector. */
  host: string;
  kind: "package" | "config" | "withdraw";
  direction: OfferDirection;
  fleet: string;
  /** The rollout's number. Null for a first install, which belongs to no rollout. */
  n: number | null;
  version: string | null;
  /** The offered configuration. For a package or withdrawal, this is the configuration that is handed over with it. */
  configHash: Buffer | null;
  /** Rendered bytes of `configHash`. */
  body: Buffer | null;
  packagesHash: Buffer | null;
  artifact: OfferedArtifact | null;
  sentAt: Date | null;
  tokenAt: Date | null;
  intent: Intent;
  /** Whether the offer is refused, because the host cannot resolve a reference or has a full disk. */
  isUnresolved: boolean;
  /** The blockers that apply to an offer with this intent. */
  blockedBy: Blocker[];
  /** The other part of this attempt was sent before: the host is between the two parts of its change. */
  isSecondPart: boolean;
} & SendingChecks;
type SendingChecks = Pick<SendingFacts, "awaitsRestoreCheck" | "awaitsStop" | "isExcludedByToken">;

type Row = Omit<OpenOffer, "artifact" | "body" | "blockedBy" | "intent"> & {
  /** Null for a first install. */
  rollout: (Blockable & { kind: "change" | "catch_up"; isRevert: boolean; state: RolloutState }) | null;
  intent: Intent | null;
  recipient: string;
  artifactId: string | null;
};

/**
 * SQL: the recipient's token does not allow the offer's fleet. This is checked on sending, because the offer may
 * predate the limit, or come from a worker of an earlier release that ignores it.
 */
const IS_EXCLUDED = `exists (select from (select ${credentialFleets("ra.credential")} as fleets from agents ra
    where ra.uid = case when o.job is null then o.recipient else o.host end) t
  where not ${withinLimit("t.fleets", "o.fleet")})`;

/**
 * SQL for the `SendingChecks` of offer `o`. If the recipient is an executor job, the host's agent is checked instead.
 */
export const SENDING_FACTS = `${IS_EXCLUDED} as "isExcludedByToken", ${AWAITS_STOP} as "awaitsStop",
  ${awaitsRestoreCheck("case when o.job is null then o.recipient else o.host end")} as "awaitsRestoreCheck"`;

const selectOffers = (rollout: string, join: string): string =>
  `select o.id, o.host, o.recipient, o.kind, o.direction, o.fleet, o.n, o.version, o.config_hash as "configHash",
     o.packages_hash as "packagesHash", o.artifact as "artifactId", o.unresolved is not null as "isUnresolved",
     o.sent_at as "sentAt", o.token_at as "tokenAt", ${rollout} as rollout, ${SENDING_FACTS},
     (select a.intent from attempts a where o.n = 0 and (a.fleet, a.n, a.host, a.attempt) = (o.fleet, o.n, o.host, o.attempt)) as intent,
     exists (select from offers e where e.fleet = o.fleet and e.n = o.n and e.host = o.host
       and e.attempt = o.attempt and e.kind <> o.kind and e.sent_at is not null) as "isSecondPart"
   from offers o ${join}
   where o.recipient = any($1::uuid[]) and o.closed_at is null`;

const ROLLOUT =
  "jsonb_build_object('kind', r.kind, 'holds', r.holds, 'ending', r.ending, 'isRevert', r.is_revert, 'state', r.state)";
const OF_ROLLOUTS = `${selectOffers(ROLLOUT, "join rollouts r using (fleet, n)")} order by o.fleet, o.n, o.opened_at for share of r`;

const OF_FIRST_INSTALLS = `${selectOffers("null::jsonb", "")} and o.n is null`;

const FLEET_LOCK = 7_319_071;

/**
 * Makes new deliveries to this fleet wait until the transaction ends. Take it before any row lock. Without it, a pause
 * could wait for its rollout's row for as long as the deliveries of several replicas overlap: shared row locks do not queue.
 */
export const lockFleetDelivery = (tx: Db, fleet: string): Promise<unknown> =>
  tx.query("select pg_advisory_xact_lock($1, hashtext($2))", [FLEET_LOCK, fleet]);

/**
 * Reads one open offer per recipient: its first install, or else its oldest offer. Locks their rollouts against a new
 * hold or freeze until the transaction ends.
 */
export async function lockOpenOffers(
  tx: Db,
  recipients: readonly string[],
  now = new Date(),
): Promise<Map<string, OpenOffer>> {
  await lockAgainstFreeze(tx);
  await tx.query(
    `select pg_advisory_xact_lock_shared($2, key) from (select distinct hashtext(fleet) as key from offers
       where recipient = any($1::uuid[]) and closed_at is null order by 1) as fleets`,
    [recipients, FLEET_LOCK],
  );
  const ofRollouts = await tx.query<Row>(OF_ROLLOUTS, [recipients]);
  const ofFirstInstalls = await tx.query<Row>(OF_FIRST_INSTALLS, [recipients]);
  const rows = [...ofFirstInstalls.rows, ...ofRollouts.rows];
  const freezes = rows.length === 0 ? [] : await readFreezes(tx, now, [...new Set(rows.map(({ fleet }) => fleet))]);
  const [artifacts, bodies] = [await readArtifacts(tx, rows), await readBodies(tx, rows)];
  const offers = new Map<string, OpenOffer>();
  const fleets = await lockInstallingFleets(tx, ofFirstInstalls.rows);
  for (const { recipient, artifactId, rollout, ...offer } of rows) {
    const artifact = artifacts.get(artifactId) ?? null;
    const body = bodies.get(offer.configHash?.toString("hex")) ?? null;
    const frozen = freezeBlockers(frozenAt(freezes, offer.fleet, now.getTime()));
    const intent = rollout === null ? "first_install" : intentOf(rollout, { ...offer, part: offer.kind });
    const blockedBy =
      rollout === null
        ? [...blocking(frozen, intent), ...installBlockers(fleets.get(offer.fleet), offer.version)]
        : blocking([...sendingBlockers(rollout), ...frozen], intent);
    if (!offers.has(recipient)) offers.set(recipient, { ...offer, artifact, body, intent, blockedBy });
  }
  return offers;
}

/** An offer that was opened inside a window may be sent until the rollout's state becomes `waiting_window`. */
export const sendingBlockers = (rollout: Blockable & { state: RolloutState }): Blocker[] => [
  ...blockersOf(rollout),
  ...(rollout.state === "waiting_window" ? [blocker("window", "fleet")] : []),
];

async function lockInstallingFleets(tx: Db, installs: readonly Row[]): Promise<Map<string, FleetRows>> {
  if (installs.length === 0) return new Map();
  const fleets = installs.map(({ fleet }) => fleet);
  await tx.query("select from rollouts where finished_at is null and fleet = any($1) order by fleet, n for share", [
    fleets,
  ]);
  return readFleetFacts(tx, fleets);
}

/** Most offers of a batch share one artifact, and its signature bundle is much larger than an offer's row. */
async function readArtifacts(tx: Db, offers: readonly Row[]): Promise<Map<string | null, OfferedArtifact>> {
  const ids = new Set(offers.flatMap(({ artifactId }) => artifactId ?? []));
  if (ids.size === 0) return new Map();
  const { rows } = await tx.query<OfferedArtifact>(
    `select id, file_name as "fileName", sha256, bundle from artifacts
      where id = any($1) and file_name is not null and sha256 is not null and bundle is not null`,
    [[...ids]],
  );
  return new Map(rows.map((artifact) => [artifact.id, artifact]));
}

/** Reads the bodies, keyed by hexadecimal hash. */
async function readBodies(tx: Db, offers: readonly Row[]): Promise<Map<string | undefined, Buffer>> {
  const hashes = offers.flatMap(({ configHash }) => configHash ?? []);
  if (hashes.length === 0) return new Map();
  const { rows } = await tx.query<{ hash: string; body: Buffer }>(
    "select encode(hash, 'hex') as hash, body from configs where hash = any($1::bytea[])",
    [hashes],
  );
  return new Map(rows.map(({ hash, body }) => [hash, body]));
}

/**
 * Returns the recipients that have an open offer. No lock is needed, because an offer that opens later sends a
 * notification.
 */
export async function withOpenOffers(db: Db, recipients: readonly string[]): Promise<string[]> {
  const { rows } = await db.query<{ uid: string }>(
    `select uid from unnest($1::uuid[]) as r(uid)
      where (select count(*) > 0 from offers where recipient = r.uid and closed_at is null)`,
    [recipients],
  );
  return rows.map(({ uid }) => uid);
}

export async function readUnsentOffers(
  db: Db,
  { fleet, n }: { fleet: string; n: number },
  hosts: readonly string[],
): Promise<({ host: string; direction: OfferDirection } & SendingChecks)[]> {
  const { rows } = await db.query<{ host: string; direction: OfferDirection } & SendingChecks>(
    `select o.host, o.direction, ${SENDING_FACTS} from offers o
      where o.host = any($3::uuid[]) and o.closed_at is null and o.sent_at is null and (o.fleet, o.n) = ($1, $2)`,
    [fleet, n, hosts],
  );
  return rows;
}

/** The facts that decide whether this offer may be sent. */
export const offerFactsOf = (offer: OpenOffer): OfferFacts => ({ ...offer, sentBefore: offer.sentAt !== null });

export type Sending = { offer: string; withToken: boolean };

/** Marks offers as sent, and returns those that may be sent. The others were closed in the meantime. */
export async function markAllSent(tx: Db, sendings: readonly Sending[], now: Date): Promise<Set<string>> {
  if (sendings.length === 0) return new Set();
  const ordered = sendings.toSorted((a, b) => (a.offer < b.offer ? -1 : 1));
  const { rows } = await tx.query<{ id: string }>(
    `update offers o set sent_at = coalesce(o.sent_at, $3), token_at = case when s.token then $3 else o.token_at end
     from unnest($1::uuid[], $2::boolean[]) as s(id, token) where o.id = s.id and o.closed_at is null returning o.id`,
    [ordered.map((s) => s.offer), ordered.map((s) => s.withToken), now],
  );
  return new Set(rows.map((row) => row.id));
}

/**
 * Closes offers that were lost and are now under a hold, and returns their attempts to pending. The caller must hold
 * the locks of `lockOpenOffers`.
 */
export async function takeBackLost(tx: Db, offers: readonly string[], now: Date): Promise<void> {
  if (offers.length === 0) return;
  const { rows } = await tx.query<{ fleet: string; n: number; hosts: string[] }>(
    `with closed as (
       update offers set closed_at = $2, close_reason = 'held before it arrived'
        where id = any($1::uuid[]) and closed_at is null returning fleet, n, host, attempt)
     select fleet, n, array_agg(host) as hosts from closed where attempt is not null group by 1, 2 order by 1, 2`,
    [offers, now],
  );
  for (const { hosts, ...name } of rows) {
    await changeAttempts(tx, name, hosts, { is: "offer_withdrawn" }, now);
    await notify(tx, CHANNELS.rollouts, `${name.fleet}/${name.n}`);
  }
}

/** `lockOpenOffers` for one recipient. */
export const lockOpenOffer = async (tx: Db, recipient: string, now = new Date()): Promise<OpenOffer | undefined> =>
  (await lockOpenOffers(tx, [recipient], now)).get(recipient);

/** `markAllSent` for one offer. False if the offer must not be sent. */
export const markSent = async (tx: Db, offer: string, now: Date, withToken: boolean): Promise<boolean> =>
  (await markAllSent(tx, [{ offer, withToken }], now)).has(offer);

/**
 * Recipients with an open offer that was never sent, whose token was minted before `halfSpent` (null if tokens do not
 * expire), or whose configuration was sent before `unanswered` and is still being applied. At most `limit`, oldest
 * first.
 */
export async function recipientsDue(
  db: Db,
  before: { halfSpent: Date | null; unanswered: Date },
  limit: number,
): Promise<string[]> {
  const { rows } = await db.query<{ recipient: string }>(
    `select recipient from offers where closed_at is null and job is null
       and (sent_at is null or (kind <> 'config' and token_at < $1::timestamptz)
         or (kind = 'config' and sent_at < $3
           and exists (select from agents a where a.uid = recipient and a.remote_config_status = $4)))
     order by opened_at limit $2`,
    [before.halfSpent, limit, before.unanswered, CONFIG_STATUS.applying],
  );
  return rows.map((row) => row.recipient);
}
