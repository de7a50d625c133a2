import { expect, test } from "vitest";
import { parseServerConfig, secretsIn } from "./server-config.ts";

const BASE = `
server: {publicUrl: "https://fleet.example.com"}
secrets: {keyFile: /k}
gitops: {url: "https://git.example.com/fleet.git"}
artifacts: {trustedRootFile: /root.json, stagingDir: /staging}
depots: {controlTokenFile: /c, readTokenFile: /r}
database: {urlFile: /db}
`;
const MIMIR = { name: "mimir", url: "https://mimir.example.com/prometheus/" };
const parse = (...providers: object[]) =>
  parseServerConfig(`${BASE}analysis: ${JSON.stringify({ providers })}`, "server.yaml", {});

test("a provider's token is one of the server's secrets", () => {
  const headers = { "X-Scope-OrgID": "edge" };
  const result = parse({ ...MIMIR, tokenEnv: "MIMIR_TOKEN", headers, caFile: "/ca.pem" });
  const token = { kind: "env", name: "MIMIR_TOKEN" };
  const url = "https://mimir.example.com/prometheus";
  expect(result.ok && result.settings.analysis.providers).toEqual([
    { name: "mimir", url, token, headers, tls: { caFile: "/ca.pem" }, timeoutMs: 30_000 },
  ]);
  expect(result.ok && secretsIn(result.settings)).toContainEqual(token);
});

test.each<[object, string]>([
  [{ name: "first" }, "error 1.name"],
  [{ url: "https://ada:hunter2@mimir.example.com" }, "error 1.url"],
  [{ url: "https://mimir.example.com?key=hunter2" }, "error 1.url"],
  [{ url: "mimir:9090" }, "error 1.url"],
  [{ url: "http://mimir.example.com", tokenFile: "/t" }, "warning 1.url"],
  [{ url: "http://mimir.example.com", caFile: "/ca" }, "error 1.url"],
  [{ tokenFile: "/t", tokenEnv: "T" }, "error 1"],
  [{ username: "ada" }, "error 1"],
  [{ certFile: "/c" }, "error 1"],
  [{ headers: { Authorization: "hunter2" } }, "error 1.headers"],
  [{ headers: { "X-Scope-OrgID": "hunter2\r\nHost: a" } }, "error 1.headers"],
  [{ timeout: "5m" }, "error 1.timeout"],
])("a provider with %j is reported as %s", (change, expected) => {
  const result = parse({ ...MIMIR, name: "first" }, { ...MIMIR, ...change });
  const issues = result.ok ? result.warnings : result.issues;
  expect(issues.map(({ severity, path }) => `${severity} ${path.replace("analysis.providers.", "")}`)).toEqual([
    expected,
  ]);
  expect(JSON.stringify(issues)).not.toContain("hunter2");
});
