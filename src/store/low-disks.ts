/** Disks that are nearly full. Their rows expire unless a server process confirms them. */
import type { DiskSpace } from "../domain/disk-space.ts";
import { transaction, type Db, type Pool } from "./database.ts";
import { noteNotification } from "./notify/notifications.ts";

export type MachineDisk = DiskSpace & { machine: string };
type Reader = Pick<Db, "query">;

const IS_CURRENT = "checked_at > now() - interval '90 s'";

/** Records nearly full disks, and sends at most one notification a day for each. */
export const noteLowDisks = (pool: Pool, disks: readonly MachineDisk[], now: Date): Promise<void> =>
  transaction(pool, async (tx) => {
    await tx.query("delete from low_disks where checked_at < now() - interval '1 day'");
    for (const { machine, path, freeBytes } of disks) {
      await tx.query(
        `insert into low_disks (machine, path, free_bytes) values ($1, $2, $3)
         on conflict (machine, path) do update set free_bytes = $3, checked_at = now()`,
        [machine, path, freeBytes],
      );
      const key = `disk_low:${machine} ${path} ${now.toISOString().slice(0, 10)}`;
      await noteNotification(tx, { key, kind: "disk_low", at: now, data: { machine, path, freeBytes } });
    }
  });

export async function readLowDisks(db: Reader): Promise<MachineDisk[]> {
  const { rows } = await db.query<MachineDisk>(
    `select machine, path, free_bytes as "freeBytes" from low_disks where ${IS_CURRENT} order by 3, 1, 2`,
  );
  return rows;
}

/** The free space on depot disks, as of the last replication run. */
export async function readDepotDisks(db: Reader): Promise<MachineDisk[]> {
  const { rows } = await db.query<MachineDisk>(
    `select node_id as machine, d.* from depots, jsonb_to_recordset(disks) as d(path text, "freeBytes" float8)
      where state <> 'removed' and "freeBytes" is not null`,
  );
  return rows;
}

export async function readDatabaseFolder(db: Reader): Promise<string | undefined> {
  const { rows } = await db.query<{ setting: string }>(
    "select setting from pg_settings where name = 'data_directory' and inet_server_addr() is not distinct from inet_client_addr()",
  );
  return rows[0]?.setting;
}
