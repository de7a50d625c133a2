/**
 * Identifies who sent a control (docs/adr/0014). The API stores an authenticated request in a row, and the Temporal
 * update refers to that row. A message without one counts as automation, whatever sender it claims.
 */
import { createHash } from "node:crypto";
import type { ControlVia, SignIn, RequestedControl } from "../../domain/rollout/check-control.ts";
import { actingToken, type ActingToken } from "../auth/audit.ts";
import type { Db } from "../database.ts";
import type { RolloutName } from "./rollout-name.ts";

export type ControlCall = RequestedControl & {
  fleet: string;
  n: number;
  /** The same key never takes effect twice. */
  key: string;
  /** When the control was first sent. Absent if that is now. */
  sentMs?: number | undefined;
  /** The API token of a stored request. */
  token?: ActingToken | undefined;
  /** The unverified sender named in a Temporal message. */
  claimed?: string | undefined;
  /** The names of unknown fields in the message. */
  extraKeys?: string[] | undefined;
  /** Why the message is malformed or not allowed. If set, the control is refused regardless of the rollout's state. */
  unreadable?: string | undefined;
};

/** A control as the worker receives it. Its fields are untrusted unless a stored request confirms them. */
export type SentControl = ControlCall & {
  /** The ID of the request that the API stored. */
  request?: string | undefined;
};

/** The principals for messages without a stored request. */
const NOBODY: Record<Exclude<ControlVia, "api">, string> = {
  signal: "temporal-signal",
  update: "temporal-update",
  cancel: "temporal-cancel",
};
const KEPT_DAYS = 30;

/**
 * Derives a request ID from the rollout, control, user and idempotency key. It is also the ID of the Temporal update,
 * so different requests never collide there.
 */
export const requestIdOf = ({ fleet, n, control, principal, key }: ControlCall): string =>
  createHash("sha256")
    .update(JSON.stringify([fleet, n, control, principal, key]))
    .digest("hex")
    .slice(0, 32);

/**
 * The key of a request's response in the `idempotency` table. These rows stay as long as their rollout, because a
 * workflow reset can replay the request at any time. Those of a catch-up follow `database.keepHistoryFor`.
 */
export const answerKey = ({ fleet, n, control }: ControlCall, requestId: string): string =>
  `control:${fleet}/${n}/${control}/${requestId}`;

/** Stores a control request, and returns when it was first sent. A repeated call gets the same row. */
export async function writeRequest(db: Db, call: ControlCall, now: Date): Promise<number> {
  const { fleet, n, control, principal, key, wave, reason, signIn } = call;
  const id = requestIdOf(call);
  const { rows } = await db.query<{ at: Date }>(
    `insert into control_requests (id, fleet, n, control, key, principal, wave, reason, at, sign_in, token, accept_loss, reapply)
     values ($1, $2, $3, $4, $5, $6, $7, $8, $9, $10, $11, $12, $13)
     on conflict (id) do update set at = control_requests.at returning at`,
    [
      id,
      fleet,
      n,
      control,
      key,
      principal,
      wave ?? null,
      reason ?? null,
      now,
      signIn ?? null,
      actingToken(principal) ?? null,
      call.acceptLoss ?? null,
      call.reapply === true,
    ],
  );
  await db.query("delete from control_requests where at < $1", [new Date(now.getTime() - KEPT_DAYS * 86_400_000)]);
  return (rows[0]?.at ?? now).getTime();
}

/** Resolves a control from its stored request. Without one, it counts as automation, with the message's own fields. */
export async function identify(db: Db, { request, ...sent }: SentControl): Promise<ControlCall> {
  const { fleet, n, control } = sent;
  const asked = request === undefined ? undefined : await readRequest(db, request);
  if (asked?.fleet === fleet && asked.n === n && asked.control === control)
    return {
      ...asked,
      wave: asked.wave ?? undefined,
      reason: asked.reason ?? undefined,
      signIn: asked.signIn ?? undefined,
      token: asked.token ?? undefined,
      acceptLoss: asked.acceptLoss ?? undefined,
      via: "api",
    };
  // Workers of the previous release sent `via: "api"` without a stored request, so their principal counts only as a
  // claim.
  const via = sent.via === "api" ? "update" : sent.via;
  const claimed = sent.claimed ?? (sent.via === "api" ? sent.principal : undefined);
  return { ...sent, via, claimed, principal: NOBODY[via], token: undefined };
}

type Asked = Pick<ControlCall, "fleet" | "n" | "control" | "key" | "principal" | "sentMs" | "reapply"> & {
  wave: string | null;
  reason: string | null;
  signIn: SignIn | null;
  token: ActingToken | null;
  acceptLoss: string[] | null;
};

async function readRequest(db: Db, id: string): Promise<Asked | undefined> {
  const { rows } = await db.query<Asked>(
    `select fleet, n, control, key, principal, wave, reason, sign_in as "signIn", token, accept_loss as "acceptLoss", reapply,
        (extract(epoch from at) * 1000)::float8 as "sentMs"
       from control_requests where id = $1`,
    [id],
  );
  return rows[0];
}

/** When the rollout's newest stored request was received. */
export async function readNewestRequestMs(db: Db, { fleet, n }: RolloutName): Promise<number | undefined> {
  const { rows } = await db.query<{ at: Date | null }>(
    "select max(at) as at from control_requests where fleet = $1 and n = $2",
    [fleet, n],
  );
  return rows[0]?.at?.getTime();
}
