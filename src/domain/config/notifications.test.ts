/** `notifications[]`: valid settings, and the error for each mistake. */
import { expect, test } from "vitest";
import { EVENT_KINDS } from "../notify/kinds.ts";
import { describeConfig, parseServerConfig } from "./server-config.ts";

const BASE = `
server: {publicUrl: "https://fleet.example.com"}
secrets: {keyFile: /k}
gitops: {url: "https://git.example.com/fleet.git"}
artifacts: {trustedRootFile: /root.json, stagingDir: /staging}
depots: {controlTokenFile: /c, readTokenFile: /r}
database: {urlFile: /db}
`;
const parse = (targets: string, env = {}) => parseServerConfig(`${BASE}notifications:\n${targets}`, "server.yaml", env);
const HOOK = `  - {name: hook, type: webhook, url: "https://hooks.example.com/in", secretFile: /hook}\n`;
const CHAT = `  - {name: chat, type: slack, urlFile: /chat, events: [rollout_failed, change_held]}\n`;
const MAIL = `  - {name: mail, type: email, host: mail.example.com, from: myriarch@example.com, to: [ops@example.com]}\n`;
const messages = (targets: string): string[] => {
  const result = parse(targets);
  return (result.ok ? result.warnings : result.issues).map(
    ({ path, message, severity }) => `${severity} ${path}: ${message}`,
  );
};

test("each receiver type is valid with its required fields, and gets its defaults", () => {
  const result = parse(HOOK + CHAT + MAIL);
  expect(result).toMatchObject({ ok: true, warnings: [] });
  expect(result.ok && result.settings.notifications).toEqual([
    {
      name: "hook",
      type: "webhook",
      events: EVENT_KINDS,
      url: { kind: "inline", value: "https://hooks.example.com/in" },
      secret: { kind: "file", path: "/hook" },
    },
    { name: "chat", type: "slack", events: ["rollout_failed", "change_held"], url: { kind: "file", path: "/chat" } },
    {
      name: "mail",
      type: "email",
      events: EVENT_KINDS,
      host: "mail.example.com",
      port: 587,
      security: "starttls",
      from: "myriarch@example.com",
      to: ["ops@example.com"],
    },
  ]);
  expect(parse("  []")).toMatchObject({ settings: { notifications: [] } });
});

test("ports and logins depend on the security mode", () => {
  const result = parse(MAIL.replace("from:", "security: tls, username: u, passwordEnv: MAIL_PASSWORD, from:"));
  expect(result.ok && result.settings.notifications[0]).toMatchObject({
    port: 465,
    login: { username: "u", password: { kind: "env", name: "MAIL_PASSWORD" } },
  });
});

test("check-config prints no address that may be a secret", () => {
  const result = parse(HOOK);
  expect(JSON.stringify(result.ok && describeConfig(result.settings))).not.toContain("hooks.example.com");
});

test.each([
  [HOOK + HOOK, "error notifications.1.name: another receiver has this name"],
  [HOOK.replace(", secretFile: /hook", ""), "error notifications.0: set exactly one of secretFile, secretEnv"],
  [HOOK.replace("url:", "urlEnv: X, url:"), "error notifications.0: set exactly one of url, urlFile, urlEnv"],
  [
    HOOK.replace("https://hooks.example.com/in", "hooks.example.com"),
    "error notifications.0.url: must be an absolute http or https URL",
  ],
  [HOOK.replace("https://", "https://u:p@"), "error notifications.0.url: must not contain a user name or password"],
  [HOOK.replace("https:", "http:"), "warning notifications.0.url: uses unencrypted http"],
  [
    HOOK.replace("name: hook", "name: Hook"),
    "error notifications.0.name: must consist of a-z, 0-9 and -, at most 63 characters",
  ],
  [HOOK.replace("type:", "host: x, type:"), "error notifications.0.host: is not valid for type webhook"],
  [HOOK.replace("type: webhook", "type: pager"), "error notifications.0.type: must be one of webhook, slack, email"],
  [
    CHAT.replace("change_held", "change_helt"),
    "error notifications.0.events.1: unknown event: did you mean change_held?",
  ],
  [
    CHAT.replace("urlFile: /chat", 'url: "https://hooks.example.com/T0"'),
    "warning notifications.0.url: anyone who can read this file can post to the channel: use urlFile or urlEnv",
  ],
  [MAIL.replace("host: mail.example.com, ", ""), "error notifications.0: type email requires host"],
  [
    MAIL.replace("from:", "username: u, from:"),
    "error notifications.0: authentication requires username and one of passwordFile, passwordEnv",
  ],
  [MAIL.replace("from:", "security: none, from:"), "warning notifications.0.security: mail is sent unencrypted"],
  [
    MAIL.replace("[ops@example.com]", '["ops@example.com\\r\\nBcc: x@example.com"]'),
    "error notifications.0.to.0: must be one e-mail address, for example ops@example.com",
  ],
  [HOOK.replace("secretFile", "secret"), "error notifications.0.secret: unknown key"],
])("the mistake is reported for the receiver %s", (targets, expected) => {
  expect(messages(targets)).toContain(expected);
});
