/** Version choices (docs/adr/0013), including those that a commit has dropped. */
import type { Choice, Choices } from "../../domain/version-choice/choice.ts";
import { dropText, type DropMark } from "../../domain/version-choice/plan-drops.ts";
import type { AuditEntry } from "../auth/audit.ts";
import type { Db } from "../database.ts";
import { appendEvent } from "../events.ts";
import { noteChoiceDropped } from "../notify/notifications.ts";

const COLUMNS = `id::text, fleet, distribution, version, default_then as "defaultThen", by, reason, at`;
type ChoiceRow = Omit<Choice, "at"> & { at: Date };
const toChoice = ({ at, ...row }: ChoiceRow): Choice => ({ ...row, at: at.toISOString() });

/** The active choices, by fleet. */
export async function readChoices(db: Db): Promise<Choices> {
  const { rows } = await db.query<ChoiceRow>(`select ${COLUMNS} from version_choices order by fleet`);
  return new Map(rows.map((row) => [row.fleet, toChoice(row)]));
}

/** Combined with the fleet's name, this advisory lock serializes version choices even when there is no row to lock. */
const LOCK = 7_319_046;

/** One fleet's choice, locked until the caller's transaction ends. */
export async function lockChoice(tx: Db, fleet: string): Promise<Choice | undefined> {
  await tx.query("select pg_advisory_xact_lock($1, hashtext($2))", [LOCK, fleet]);
  const { rows } = await tx.query<ChoiceRow>(`select ${COLUMNS} from version_choices where fleet = $1`, [fleet]);
  return rows.map(toChoice)[0];
}

/** Sets the fleet's choice, and clears any record of a dropped one. */
export async function putChoice(tx: Db, it: Omit<Choice, "id">): Promise<Choice> {
  await tx.query("delete from dropped_choices where fleet = $1", [it.fleet]);
  const { rows } = await tx.query<ChoiceRow>(
    `insert into version_choices (fleet, distribution, version, default_then, by, reason, at) values ($1, $2, $3, $4, $5, $6, $7)
     on conflict (fleet) do update set id = nextval('version_choice_ids'), distribution = excluded.distribution,
       version = excluded.version, default_then = excluded.default_then, by = excluded.by, reason = excluded.reason,
       at = excluded.at
     returning ${COLUMNS}`,
    [it.fleet, it.distribution, it.version, it.defaultThen, it.by, it.reason, it.at],
  );
  const [row] = rows;
  if (row === undefined) throw new Error(`the choice of ${it.fleet} was not written`);
  return toChoice(row);
}

/** Clears the fleet's choice, so that Git's version applies. */
export async function deleteChoice(tx: Db, fleet: string): Promise<void> {
  await tx.query("delete from version_choices where fleet = $1", [fleet]);
}

/** Emits an event that makes the web UI reload the fleet. */
export const tellChoice = (tx: Db, fleet: string, data: Record<string, unknown>): Promise<void> =>
  appendEvent(tx, `fleet:${fleet}`, { fleet, ...data });

/** Returns the fleets whose plan is still valid: with `mustBeCurrent`, only for the current commit and choice. */
export async function unchangedFleets(
  tx: Db,
  commit: string,
  planned: readonly { fleet: string; choice: string | null; mustBeCurrent: boolean }[],
): Promise<Set<string>> {
  // Use one statement, so that a new commit and the choices that it drops are seen together.
  const { rows } = await tx.query<{ commit: string | null; ids: Record<string, string> }>(
    `select g.applied_commit as commit, coalesce((select jsonb_object_agg(fleet, id::text) from version_choices
        where fleet = any($1)), '{}') as ids from gitops_state g`,
    [planned.map(({ fleet }) => fleet)],
  );
  const now = rows[0] ?? { commit: null, ids: {} };
  const same = planned.filter(
    ({ fleet, choice, mustBeCurrent }) =>
      !mustBeCurrent || (now.commit === commit && choice === (now.ids[fleet] ?? null)),
  );
  return new Set(same.map(({ fleet }) => fleet));
}

export type DroppedChoice = {
  /** The fleet whose hosts are affected. */
  fleet: string;
  /** The fleet that the choice was made for. It differs from `fleet` after a rename. */
  chosenFor: string;
  version: string;
  by: string;
  reason: string;
  at: string;
  because: string;
  commit: string;
  droppedAt: string;
  /** True until the fleet is next planned. */
  isOpen: boolean;
};

/** Each fleet's last dropped choice, until a new one is made. */
export async function readDropped(db: Db): Promise<Map<string, DroppedChoice>> {
  const { rows } = await db.query<Omit<DroppedChoice, "at" | "droppedAt"> & { at: Date; droppedAt: Date }>(
    `select fleet, chosen_for as "chosenFor", version, by, reason, at, because, commit, dropped_at as "droppedAt",
        is_open as "isOpen" from dropped_choices order by fleet`,
  );
  return new Map(
    rows.map((row) => [row.fleet, { ...row, at: row.at.toISOString(), droppedAt: row.droppedAt.toISOString() }]),
  );
}

/**
 * Describes the dropped choice of each fleet that has not been planned since. That fleet's next change must not
 * downgrade any host.
 */
export async function readOpenDrops(db: Db): Promise<Map<string, string>> {
  const dropped = await readDropped(db);
  return new Map(
    Array.from(dropped.values()).flatMap(({ fleet, isOpen, version, by, because }) =>
      isOpen ? [[fleet, dropText({ choice: { version, by }, because })]] : [],
    ),
  );
}

/** Ends the downgrade protection of these fleets. Call it once their next change is planned, or none is needed. */
export async function closeDrops(tx: Db, fleets: readonly string[]): Promise<void> {
  if (fleets.length > 0)
    await tx.query("update dropped_choices set is_open = false where fleet = any($1) and is_open", [fleets]);
}

/**
 * Drops the choices that a revision disallows, in the transaction that applies it, and notifies users and the web UI.
 * Returns the audit entries.
 */
export async function dropChoices(
  tx: Db,
  marks: readonly DropMark[],
  dropped: readonly DropMark["drop"][],
  commit: string,
  now: Date,
): Promise<AuditEntry[]> {
  const entries: AuditEntry[] = [];
  for (const drop of dropped) {
    const { choice, because } = drop;
    const { fleet, version, by, reason, at } = choice;
    const movedTo = marks.flatMap((mark) => (mark.drop === drop && mark.fleet !== fleet ? [mark.fleet] : []));
    await deleteChoice(tx, fleet);
    await noteChoiceDropped(tx, { fleet, version, by, because, chosenAt: new Date(at) }, now);
    await tellChoice(tx, fleet, { notify: "choice_dropped", version, because, commit });
    entries.push({
      principal: "system",
      action: "fleet.version.drop",
      object: `fleet/${fleet}`,
      outcome: "accepted",
      detail: { version, by, reason, at, because, commit, ...(movedTo.length > 0 && { movedTo }) },
    });
  }
  for (const { fleet, drop } of marks) await markDropped(tx, fleet, drop, commit, now);
  return entries;
}

async function markDropped(tx: Db, fleet: string, { choice, because }: DropMark["drop"], commit: string, now: Date) {
  await tx.query(
    `insert into dropped_choices (fleet, chosen_for, version, by, reason, at, because, commit, dropped_at)
     values ($1, $2, $3, $4, $5, $6, $7, $8, $9)
     on conflict (fleet) do update set chosen_for = excluded.chosen_for, version = excluded.version, by = excluded.by,
       reason = excluded.reason, at = excluded.at, because = excluded.because, commit = excluded.commit,
       dropped_at = excluded.dropped_at, is_open = true`,
    [fleet, choice.fleet, choice.version, choice.by, choice.reason, choice.at, because, commit, now],
  );
}
