/** Checks the certificate in the files of `server.tls`, and the one that a running server presents. */
import { X509Certificate } from "node:crypto";
import { isIPv6 } from "node:net";
import { readCertificate } from "../../activities/notify/read-certificate.ts";
import type { ServerSettings } from "../../domain/config/server-config.ts";
import { failed, ok, skipped, warning } from "../../domain/doctor/findings.ts";
import { readListenerTls } from "../tls-files.ts";
import type { Check } from "./check.ts";
import { certificateEndsSoon } from "../../domain/notices.ts";

const RELOAD = "A server reloads its files within seconds. If this stays, read its log and restart it.";
const LOOPBACK: Readonly<Record<string, string>> = { "0.0.0.0": "127.0.0.1", "::": "::1" };

export const certificateCheck = ({ server }: ServerSettings): Check => ({
  name: "certificate",
  fix: "Put a current certificate and its key into the files of server.tls.",
  async run() {
    const tls = await readListenerTls(server.tls);
    if (tls === undefined) return skipped("server.tls is not set");
    const { validFromDate, validToDate: until, fingerprint256 } = new X509Certificate(tls.cert);
    const left = until.getTime() - Date.now();
    if (left <= 0) return failed(`expired at ${until.toISOString()}`, this.fix);
    const host = LOOPBACK[server.listen.host] ?? server.listen.host;
    const address = `${isIPv6(host) ? `[${host}]` : host}:${server.listen.port}`;
    const served = await readCertificate(new URL(`https://${address}`)).catch(() => undefined);
    if (served !== undefined && served.fingerprint !== fingerprint256) {
      const other = `${address} serves another certificate than the file's`;
      return served.expiresAt.getTime() <= Date.now()
        ? failed(`${other}, which expired at ${served.expiresAt.toISOString()}`, RELOAD)
        : warning(`${other}, valid until ${served.expiresAt.toISOString()}`, RELOAD);
    }
    const detail = `valid until ${until.toISOString()}; ${served === undefined ? "no server answers" : "served"} at ${address}`;
    const lifetime = { fromMs: validFromDate.getTime(), toMs: until.getTime() };
    return certificateEndsSoon(lifetime, Date.now()) ? warning(detail, this.fix) : ok(detail);
  },
});
