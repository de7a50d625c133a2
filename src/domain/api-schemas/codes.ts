/** Codes and states that the API declares as plain strings. Each lists its known values for the typed client. */
import { z } from "zod";
import { FAILURE_CLASSES } from "../brand.ts";
import { ERRORS } from "../errors.ts";
import { TARGET_CODES } from "../explain/explain-advice.ts";

/**
 * Accepts any string, because stored rows and other releases may have other values. scripts/generate-client.ts turns
 * `examples` into an open union.
 */
export const openEnum = (...lists: (readonly string[])[]): z.ZodString =>
  z.string().meta({ examples: [...new Set(lists.flat())] });

export const errorCode = openEnum(Object.keys(ERRORS));
export const codedError = z.object({ code: errorCode, message: z.string() });
/** Why a host is skipped, or cannot be rolled back. */
export const targetCode = openEnum(TARGET_CODES);
export const attemptCode = openEnum(Object.keys(ERRORS), TARGET_CODES);
export const attemptCause = openEnum(FAILURE_CLASSES, Object.keys(ERRORS), TARGET_CODES);
