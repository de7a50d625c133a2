import type { ServerWait } from "../../domain/explain/server-wait.ts";
import type { Db } from "../database.ts";
import { IS_CHECKING_RESTORE } from "../restore-check/outage.ts";
import { AWAITS_STOP } from "../stops/api-processes.ts";

export async function readServerWait(db: Db): Promise<ServerWait | undefined> {
  const { rows } = await db.query<{ wait: ServerWait | null }>(
    `select case when ${AWAITS_STOP} then 'stop_not_stored' when ${IS_CHECKING_RESTORE} then 'restore_check' end as wait`,
  );
  return rows[0]?.wait ?? undefined;
}
