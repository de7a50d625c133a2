/** Reports the certificates and tokens that expire soon, from the same rows and by the same rule as the notifications. */
import type { ServerSettings } from "../../domain/config/server-config.ts";
import { ok, skipped, warning } from "../../domain/doctor/findings.ts";
import { expiringSoon, tokenText } from "../../domain/notices.ts";
import { hasTable, inspecting } from "../../store/inspect-database.ts";
import { readCertificates, readEndingTokens } from "../../store/notify/expiring.ts";
import { databaseUrlOf } from "../secrets.ts";
import type { Check } from "./check.ts";

const FIX = "Renew or replace each. A worker sees a new certificate or outside token within six hours.";
const until = ({ toMs }: { toMs: number }): string => `is valid until ${new Date(toMs).toISOString()}`;

export const expiryCheck = (settings: ServerSettings, hasDatabase: boolean): Check => ({
  name: "expiry",
  fix: "Check that PostgreSQL runs.",
  async run() {
    if (!hasDatabase) return skipped("it needs the check database");
    const facts = await inspecting(await databaseUrlOf(settings), async (client) =>
      (await hasTable(client, "outside_tokens"))
        ? { certificates: await readCertificates(client), tokens: await readEndingTokens(client) }
        : undefined,
    );
    if (facts === undefined) return ok("nothing is recorded before this release's first start");
    const { certificates, tokens } = expiringSoon(facts, Date.now());
    const soon = [
      ...certificates.map((it) => `the certificate of ${it.place} ${until(it)}`),
      ...tokens.map((it) => `the ${tokenText(it)} ${until(it)}`),
    ];
    return soon.length === 0 ? ok("no known certificate or token expires soon") : warning(soon.join("; "), FIX);
  },
});
