/** The custom messages of the diagnostics capability. */
import { BRAND } from "../domain/brand.ts";
import { LIMITS, MESSAGES, type Messages } from "../domain/diagnostics/wire.ts";
import { parseObject } from "../domain/data-flow/wire.ts";
import type { CustomMessage } from "./messages.ts";

const capability = BRAND.diagnosticsCapability;

export const diagnosticsMessage = <Type extends keyof Messages>(type: Type, body: Messages[Type]): CustomMessage => ({
  capability,
  type,
  data: Buffer.from(JSON.stringify(body)),
});

/** Undefined if the message has no valid body of this type. */
export function diagnosticsIn<Type extends keyof Messages>(
  { customMessage: it }: { customMessage?: CustomMessage },
  type: Type,
): Messages[Type] | undefined {
  if (it?.capability !== capability || it.type !== type || it.data.length > LIMITS.messageBytes) return undefined;
  return MESSAGES[type].safeParse(parseObject(new TextDecoder().decode(it.data))).data as Messages[Type] | undefined;
}
