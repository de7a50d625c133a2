import { describe, expect, test } from "vitest";
import {
  areResultsPending,
  extraVarsOf,
  failedHosts,
  isPlainHostName,
  jobPage,
  evaluateJob,
  namesIn,
  whyNotLaunchable,
} from "./awx.ts";

test.each(["web-01", "web-01.example.com", "WEB_01", "10.0.0.7", "a"])("accepts %s as a plain host name", (name) => {
  expect(isPlainHostName(name)).toBe(true);
});

test.each([
  "all",
  "ALL",
  "ungrouped",
  "*",
  "web*",
  "web[0:9]",
  "a,b",
  "a:b",
  "!a",
  "&a",
  "~web.*",
  "@/etc/passwd",
  "a b",
  "a\nb",
  "-a",
  "a-",
  "",
  "::1",
  "x".repeat(254),
])("rejects %j, which is not a plain host name for Ansible", (name) => {
  expect(isPlainHostName(name)).toBe(false);
});

test("the server's variables override those from Git", () => {
  const vars = extraVarsOf({
    job: "j",
    fleet: "edge",
    n: 1,
    direction: "forward",
    distribution: "otelcol-contrib",
    version: "0.161.0",
    hosts: ["a"],
    archives: [],
    params: { myriarch_version: "1" },
    extraVars: { myriarch_job: "other", myriarch_version: "9", mine: true },
  });
  expect(vars).toMatchObject({ myriarch_job: "j", myriarch_version: "0.161.0", mine: true });
  expect(vars["myriarch_params"]).toEqual({ myriarch_version: "1" });
});

test("a template that would ignore the host limit is not launched", () => {
  const good = { api: "awx" as const, id: 1, inventory: 2, asksLimit: true, asksVariables: true };
  expect(whyNotLaunchable(good, "x")).toBeUndefined();
  expect(whyNotLaunchable({ ...good, asksLimit: false }, "x")).toContain("Limit");
  expect(whyNotLaunchable({ ...good, asksVariables: false }, "x")).toContain("Variables");
  expect(whyNotLaunchable({ ...good, inventory: null }, "x")).toContain("inventory");
});

test("each AWX status has one meaning, and an unknown one is treated as unfinished", () => {
  const statuses = ["new", "pending", "waiting", "running", "successful", "failed", "error", "canceled", "dreaming"];
  expect(statuses.map(evaluateJob).join(" ")).toBe("going going going going done failed broken broken going");
});

describe("hosts of a job that ended", () => {
  const summaries = [
    { host: "a", failed: false },
    { host: "b", failed: true },
  ];
  test.each([
    ["done", true, []],
    ["going", true, []],
    ["failed", true, ["b", "c"]],
    ["failed", false, ["b"]],
    ["broken", true, ["a", "b", "c"]],
  ] as const)("lists the failed hosts for the verdict %s (results complete: %s)", (verdict, isComplete, failed) => {
    expect(failedHosts(verdict, ["a", "b", "c"], { summaries, isComplete }).map(({ host }) => host)).toEqual(failed);
  });

  test.each([
    [["a", "c"], false, true],
    [["a", "c"], true, false],
    [["a", "b"], false, false],
  ])("for the hosts %j (results complete: %s), results are pending: %s", (hosts, isComplete, isPending) => {
    expect(areResultsPending(hosts, { summaries, isComplete })).toBe(isPending);
  });
});

test("a 400 response is reported by field names only, never by values", () => {
  const answer = {
    variables_needed_to_start: ["'ticket' value missing", "Value marked-secret for 'size' is too large"],
    resources_needed_to_start: ["Job Template inventory is missing or undefined."],
    "<b>": "x",
  };
  expect(namesIn(answer)).toEqual([
    "variables_needed_to_start: ticket",
    "variables_needed_to_start: size",
    "resources_needed_to_start",
  ]);
  expect(namesIn("text")).toEqual([]);
});

test.each([
  ["awx", "job", "#/jobs/playbook"],
  ["awx", "workflow_job", "#/jobs/workflow"],
  ["gateway", "job", "execution/jobs/playbook"],
  ["gateway", "workflow_job", "execution/jobs/workflow"],
] as const)("builds the URL of a job's page for the API %s and the kind %s", (api, kind, path) => {
  expect(jobPage("https://awx.example.com/x/", { api, kind, id: "7" })).toBe(
    `https://awx.example.com/x/${path}/7/output`,
  );
});
