/** Applies `auth.oidc.requiredForTwoPerson` to approvals that were given before it was switched on. */
import { countedApprovals } from "../../domain/rollout/check-control.ts";
import { appendAudit } from "../auth/audit.ts";
import { transaction, type Db, type Pool } from "../database.ts";
import { jsonb } from "../jsonb.ts";
import { changeRollout } from "./rollout-state.ts";
import { readRollout, readWaves } from "./rollouts.ts";

type Wave = { fleet: string; n: number; k: number };
const BECAUSE = "auth.oidc.requiredForTwoPerson is on, and no sign-in through the identity provider is on record";

/** Removes approvals without an OIDC sign-in from `two_person` waves that have not started. Safe to repeat. */
export async function withdrawTokenApprovals(pool: Pool, now: Date): Promise<void> {
  const { rows } = await pool.query<Wave>(
    "select fleet, n, k from waves where approval = 'two_person' and state = 'waiting_approval'",
  );
  for (const wave of rows) await transaction(pool, (tx) => withdraw(tx, wave, now));
}

async function withdraw(tx: Db, { fleet, n, k }: Wave, now: Date): Promise<void> {
  const row = await readRollout(tx, fleet, n, "update");
  const wave = (await readWaves(tx, fleet, n)).find((one) => one.k === k);
  if (row === undefined || wave?.state !== "waiting_approval") return;
  const given = row.approvals[String(k)] ?? [];
  const kept = countedApprovals(wave.approval, given, { isOidcRequired: true });
  if (kept.length === given.length) return;
  const approvals = jsonb({ ...row.approvals, [k]: kept });
  await tx.query("update rollouts set approvals = $3 where fleet = $1 and n = $2", [fleet, n, approvals]);
  await changeRollout(tx, { fleet, n }, now);
  const approvers = given.filter((entry) => !kept.includes(entry)).map(({ principal }) => principal);
  const detail = { wave: wave.name, approvers, reason: BECAUSE };
  const action = "rollout.withdraw_approval";
  await appendAudit(
    tx,
    { principal: "system", action, object: `rollout/${fleet}/${n}`, outcome: "accepted", detail },
    now,
  );
}
