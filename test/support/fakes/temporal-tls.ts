/** A mutual TLS proxy with a private CA in front of Temporal's development server, which does not support TLS. */
import { once } from "node:events";
import { writeFile } from "node:fs/promises";
import { connect, type AddressInfo } from "node:net";
import { join } from "node:path";
import { createServer } from "node:tls";
import { createTestAuthority } from "./certificates.ts";

/**
 * Returns `settings`, the `temporal` configuration section for connecting through the proxy. Writes its PEM files to
 * `folder`.
 */
export async function startTemporalTls(folder: string, behind: string) {
  const { ca, issue } = await createTestAuthority();
  const serverName = "temporal.example.com";
  const own = await issue({ commonName: serverName, dns: [serverName] });
  const client = await issue({ commonName: "myriarchd", dns: ["myriarchd.example.com"] });
  const server = createServer({ ...own, ca, requestCert: true, ALPNProtocols: ["h2"], noDelay: true }, (outer) => {
    const { hostname, port } = new URL(`tcp://${behind}`);
    const inner = connect({ host: hostname, port: Number(port), noDelay: true });
    outer.on("error", () => inner.destroy()).pipe(inner);
    inner.on("error", () => outer.destroy()).pipe(outer);
  });
  await once(server.listen(0, "127.0.0.1"), "listening");
  const file = async (name: string, text: string): Promise<string> => {
    await writeFile(join(folder, name), text);
    return join(folder, name);
  };
  const settings = {
    address: `127.0.0.1:${(server.address() as AddressInfo).port}`,
    tls: true,
    serverName,
    caFile: await file("ca.pem", ca),
    certFile: await file("client.pem", client.cert),
    keyFile: await file("client.key", client.key),
  };
  return { settings, close: () => void server.close() };
}
