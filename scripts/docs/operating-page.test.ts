/** docs/operating.md and the runbooks tell of controls, signals and files that exist. Commands and links: pages.test.ts. */
import { existsSync, readFileSync } from "node:fs";
import { basename } from "node:path";
import { fileURLToPath } from "node:url";
import { expect, test } from "vitest";
import { enrolmentSnippet } from "../../src/domain/agents/enrollment-snippet.ts";
import { parseServerConfig } from "../../src/domain/config/server-config.ts";
import { CONTROL_EFFECTS } from "../../src/domain/rollout/check-control.ts";
import { HOLDS } from "../../src/domain/rollout/holds.ts";
import { CONTROLS, WORKFLOW_IDS } from "../../src/temporal/messages.ts";

const root = fileURLToPath(new URL("../../", import.meta.url));
const pages = [
  "docs/operating.md",
  "docs/operate/runbooks.md",
  "docs/reference/configuration.md",
  "docs/reference/metrics.md",
  "deploy/compose/README.md",
  "deploy/kubernetes/README.md",
];
const page = readFileSync(`${root}docs/operating.md`, "utf8");
const blocks = Array.from(page.matchAll(/```yaml\n(.*?)```/gs), ([, text = ""]) => text);
const everything = pages.map((path) => readFileSync(root + path, "utf8")).join("\n");

test("the server's configuration in the text holds, without a warning", () => {
  const result = parseServerConfig(blocks[0] ?? "", "server.yaml", {});
  expect(result).toMatchObject({ ok: true, warnings: [] });
});

test("so does the sign-in that the text adds to it", () => {
  const signIn = blocks.find((block) => block.startsWith("auth:")) ?? "";
  const result = parseServerConfig(`${blocks[0] ?? ""}${signIn}`, "server.yaml", {});
  expect(result).toMatchObject({ ok: true, warnings: [], settings: { auth: { oidc: { roleClaim: "groups" } } } });
});

test("every file that enrols a host is named", () => {
  const { files } = enrolmentSnippet({ publicUrl: "https://fleet.example.com", transport: "websocket" });
  for (const { path } of files) expect(page).toContain(basename(path));
});

test("every control and every hold is explained", () => {
  for (const control of CONTROLS) expect(page).toContain(`\n| \`${control}\` |`);
  expect(Object.keys(CONTROL_EFFECTS).toSorted()).toEqual([...CONTROLS].toSorted());
  for (const hold of HOLDS) expect(page).toContain(`\`${hold}\``);
});

test("the signal of the example goes to the workflow of a rollout", () => {
  expect(page).toContain(`--workflow-id ${WORKFLOW_IDS.rollout("demo", 3)} --name pause`);
});

test("files and pages that are named exist", () => {
  const named = everything.matchAll(/\b((?:deploy|examples|docs)\/[\w./-]+\w)/g);
  const absent = Array.from(named, ([, path = ""]) => path).filter((path) => !existsSync(root + path));
  // an operator puts it there
  expect(absent.filter((path) => path !== "deploy/compose/trusted_root.json")).toEqual([]);
});
