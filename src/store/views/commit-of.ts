/** Finds the commit that requested a rollout or a release. */
import type { Subject } from "../../domain/trace.ts";
import type { Db } from "../database.ts";

/** For a release, returns the commit of its newest rollout. Undefined when there is no such rollout. */
export async function commitOf(db: Db, subject: Subject): Promise<string | undefined> {
  if ("commit" in subject) return subject.commit;
  const [where, values] =
    "fleet" in subject
      ? ["fleet = $1 and n = $2", [subject.fleet, subject.n]]
      : ["distribution = $1 and version = $2", [subject.distribution, subject.version]];
  const { rows } = await db.query<{ commit: string }>(
    `select commit from rollouts where ${where} order by created_at desc limit 1`,
    values,
  );
  return rows[0]?.commit;
}
