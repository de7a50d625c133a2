/** myrctl and the updater trust the system's CA store. SSL_CERT_FILE tells OpenSSL where that store is. */
import { once } from "node:events";
import { mkdtemp, rm, writeFile } from "node:fs/promises";
import { createServer } from "node:https";
import type { AddressInfo } from "node:net";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { describe, expect, it, onTestFinished } from "vitest";
import { stringify } from "yaml";
import { createTestAuthority } from "../support/fakes/certificates.ts";
import { eventually } from "../support/eventually.ts";
import { CLONE, killGroup, startAt } from "../support/page-steps.ts";

describe.skipIf(process.platform !== "linux").each([true, false])(
  "with the CA in the system's store: %s",
  (trusted) => {
    it.each(["myrctl", "myriarch-updater"])("%s sends its token only to a trusted server", async (program) => {
      const folder = await mkdtemp(join(tmpdir(), "myriarch-ca-"));
      onTestFinished(() => rm(folder, { recursive: true }));
      const authority = await createTestAuthority();
      let outcome: string | undefined;
      const server = createServer(await authority.issue({ commonName: "server", ip: ["127.0.0.1"] }));
      server.on("request", ({ headers }, response) => {
        outcome ??= headers.authorization;
        response.writeHead(401).end();
      });
      server.on("connection", (socket) => socket.on("close", () => (outcome ??= "closed")));
      await once(server.listen(0, "127.0.0.1"), "listening");
      onTestFinished(() => void server.close());
      const address = `127.0.0.1:${(server.address() as AddressInfo).port}`;
      const at = (name: string): string => join(folder, name);
      await writeFile(at("store.pem"), trusted ? authority.ca : (await createTestAuthority()).ca);
      await writeFile(at("token"), "the-token");
      const config = {
        server: { endpoint: `wss://${address}/v1/opamp`, tokenFile: at("token") },
        stateDir: at("state"),
        installDir: at("install"),
        supervisor: { manager: "process", command: [at("no-supervisor")], storageDir: at("storage") },
        update: { trustedRootFile: at("trusted_root.json") },
      };
      await writeFile(at("updater.yaml"), stringify(config));

      const args =
        program === "myrctl"
          ? ["--server", `https://${address}`, "--token-file", "token", "get", "agents"]
          : ["run", "--config", "updater.yaml"];
      const place = { cwd: folder, logs: folder, env: { HOME: folder, SSL_CERT_FILE: at("store.pem") } };
      const child = await startAt(place, program, [process.execPath, join(CLONE, `src/bin/${program}.ts`), ...args]);
      onTestFinished(() => killGroup(child));

      expect(await eventually("a connection", () => outcome)).toBe(trusted ? "Bearer the-token" : "closed");
    });
  },
);
