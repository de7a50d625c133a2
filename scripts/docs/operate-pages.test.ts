/** The operator's pages show valid configurations and complete lists. Commands and links: pages.test.ts. */
import { existsSync, globSync, readFileSync } from "node:fs";
import { basename } from "node:path";
import { fileURLToPath } from "node:url";
import { expect, test } from "vitest";
import { enrollmentSnippet } from "../../src/domain/agents/enrollment-snippet.ts";
import { BRAND, FAILURE_CLASSES, STEPS } from "../../src/domain/brand.ts";
import { parseServerConfig } from "../../src/domain/config/server-config.ts";
import { VERDICTS } from "../../src/domain/explain/host-verdict.ts";
import { evaluateSignIn } from "../../src/domain/users/evaluate-sign-in.ts";

const root = fileURLToPath(new URL("../../", import.meta.url));
const read = (path: string): string => readFileSync(root + path, "utf8");
const yamlOf = (page: string): string => /```yaml\n(.*?)```/s.exec(read(`docs/${page}.md`))?.[1] ?? "";
const parseServer = (text: string) => parseServerConfig(text, "server.yaml", {});

test("the minimal server configuration is valid, without a warning", () => {
  expect(parseServer(yamlOf("install"))).toMatchObject({ ok: true, warnings: [] });
});

test.each([
  ["operate/authentication", { auth: { oidc: { roleClaim: "groups" } } }],
  ["operate/server", { telemetry: { workerMetricsListen: { port: 9466 } } }],
])("the minimal server configuration stays valid with the settings of %s", (page, settings) => {
  expect(parseServer(yamlOf("install") + yamlOf(page))).toMatchObject({ ok: true, warnings: [], settings });
});

const EMAIL = "ada@example.com";
test.each([
  ["Keycloak", { email: EMAIL, email_verified: true, preferred_username: "ada", groups: ["sre"] }],
  ["Microsoft Entra ID", { preferred_username: EMAIL, roles: ["Myriarch.Operator"], _claim_names: { groups: "src1" } }],
  ["Okta", { email: EMAIL, email_verified: true, groups: ["Everyone", "sre"] }],
  ["Google", { email: EMAIL, email_verified: true, hd: "example.com" }],
])("the example for %s is valid, and gives that provider's claims a role", (provider, claims) => {
  // Keycloak's example is the page's first.
  const heading = provider === "Keycloak" ? "Sign-in with OIDC" : provider;
  const example = new RegExp(`## ${heading}\\n.*?\`\`\`yaml\\n(.*?)\`\`\``, "s").exec(
    read("docs/operate/authentication.md"),
  );
  const parsed = parseServer(yamlOf("install") + (example?.[1] ?? ""));
  const oidc = parsed.ok ? parsed.settings.auth.oidc : undefined;
  expect(parsed).toMatchObject({ ok: true, warnings: [] });
  expect(oidc && evaluateSignIn(claims, oidc)).toEqual({ do: "sign_in", name: EMAIL, role: "operator" });
  expect(oidc?.scopes.includes("groups")).toBe(provider === "Okta");
});

const { files } = enrollmentSnippet({ publicUrl: "https://fleet.example.com", transport: "websocket" });
const attributes = Object.values(BRAND.attributes).map((name) => name.replace("dev.myriarch.", ""));

test.each([
  ["operate/enrollment", "file that enrollment writes", files.map(({ path }) => basename(path))],
  ["operate/troubleshooting", "failure class", FAILURE_CLASSES],
  ["operate/collector-status", "verdict", VERDICTS],
  ["internals/protocols", "attribute and step", [...attributes, ...STEPS]],
])("%s names every %s", (page, _what, names) => {
  const text = read(`docs/${page}.md`);
  expect(names.filter((name) => !text.includes(`${name}\``))).toEqual([]);
});

test("the repository paths that the pages name exist", () => {
  const pages = globSync(
    [
      "docs/{install,tutorial}.md",
      "docs/{operate,internals}/*.md",
      "docs/reference/{configuration,metrics,simulator}.md",
      "deploy/*/README.md",
    ],
    { cwd: root },
  );
  const named = pages.flatMap((page) =>
    Array.from(
      read(page).matchAll(/(?<![\w/])((?:deploy|examples|docs|scripts|src|test)\/[\w./-]+\w)/g),
      ([, path = ""]) => path,
    ),
  );
  expect(named.length).toBeGreaterThan(20);
  // The operator downloads the trusted root.
  expect(named.filter((path) => !existsSync(root + path) && path !== "deploy/compose/trusted_root.json")).toEqual([]);
});
