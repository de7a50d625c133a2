/** Reads a listener's certificate, even if it is untrusted or expired. */
import { once } from "node:events";
import { createServer as createPlain } from "node:net";
import type { AddressInfo, Server } from "node:net";
import { createServer } from "node:tls";
import { afterEach, expect, test } from "vitest";
import { createTestAuthority } from "../../../test/support/fakes/certificates.ts";
import { readCertificate } from "./read-certificate.ts";

const servers: Server[] = [];
afterEach(() => {
  for (const server of servers.splice(0)) server.close();
});
async function listening(server: Server): Promise<URL> {
  servers.push(server);
  server.listen(0, "127.0.0.1");
  await once(server, "listening");
  return new URL(`https://127.0.0.1:${(server.address() as AddressInfo).port}`);
}

test("reads a private CA's certificate and an expired one, even if the peer requires a client certificate", async () => {
  const authority = await createTestAuthority();
  const good = await authority.issue({ commonName: "depot-1", ip: ["127.0.0.1"], until: 3_600 });
  const seen = await readCertificate(await listening(createServer({ ...good, cert: `${good.cert}\n${authority.ca}` })));
  expect(seen.authority?.subject).toBe("Test authority");
  expect(seen.subject).toBe("depot-1");
  expect(seen.fingerprint).toMatch(/^([0-9A-F]{2}:){31}[0-9A-F]{2}$/);
  expect(Math.abs(seen.expiresAt.getTime() - Date.now() - 3_600_000)).toBeLessThan(60_000);
  expect(seen.startsAt.getTime()).toBeLessThanOrEqual(Date.now());
  const old = await authority.issue({ commonName: "", dns: ["old.example.com"], from: -7_200, until: -3_600 });
  const asks = createServer({ ...old, requestCert: true, rejectUnauthorized: true, ca: authority.ca });
  const ended = await readCertificate(await listening(asks));
  expect(ended.subject).toContain("old.example.com");
  expect(ended.expiresAt.getTime()).toBeLessThan(Date.now());
});

test("a closed port, another protocol and a silent peer fail without hanging", async () => {
  const gone = await listening(createPlain());
  servers.pop()?.close();
  await expect(readCertificate(gone, 60_000)).rejects.toThrow(/ECONNREFUSED/);
  const plain = await listening(createPlain((socket) => void socket.end("HTTP/1.1 400 Bad Request\r\n\r\n")));
  await expect(readCertificate(plain, 60_000)).rejects.toThrow();
  const silent = await listening(createPlain((socket) => void socket.on("error", () => undefined)));
  await expect(readCertificate(silent, 200)).rejects.toThrow("0.2 s");
});
