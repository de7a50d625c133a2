/** Schemas that several API resources share. Times are RFC 3339 in UTC. */
import { z } from "zod";

export const time = z.string().describe("RFC 3339, UTC");
export const timeOrNull = time.nullable();
/** Pagination parameters. To get the following page, pass the response's `next` as `cursor`. */
export const pageQuery = z.object({
  limit: z.coerce.number().int().min(1).max(500).default(100),
  cursor: z.string().max(300).optional(),
});
export const page = <T extends z.ZodType>(item: T) =>
  z.object({
    items: z.array(item),
    next: z.string().nullable().describe("Cursor of the next page. Null on the last page."),
  });
export const reason = z.string().trim().max(500);
/** Any 16 bytes: OpAMP recommends UUIDv7 for an agent's UID, but does not require its version bits. */
export const uid = z.guid();
export const dnsName = z.string().regex(/^[a-z0-9]([a-z0-9-]{0,61}[a-z0-9])?$/);
/** A comma-separated list in one query parameter. Repeating the parameter is an error. */
export const listOf = <T>(item: z.ZodType<T, string>, max: number) =>
  z
    .string()
    .max(max * 64)
    .transform((text) => text.split(","))
    .pipe(z.array(item).min(1).max(max));
export const uuidList = listOf(uid, 200);
/** A numeric cursor, such as a target's position in the plan. */
export const ordCursor = z.string().regex(/^\d{1,9}$/);
/** An encoded cursor that only the endpoint that issued it can interpret. */
export const opaqueCursor = z.string().regex(/^[\w-]{1,600}$/);
export const flag = z.enum(["true", "false"]).transform((text) => text === "true");
