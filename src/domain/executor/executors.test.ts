import { expect, test } from "vitest";
import { SPECS, type Fleet, type GitObject } from "../gitops/kinds.ts";
import { carrierOf, executorOf, secretNameOf } from "./executors.ts";
import { webhookBodyOf, webhookKey } from "./webhook.ts";

const AWX = SPECS.Executor.parse({
  type: "awx",
  awx: { url: "https://awx.example.com", jobTemplate: 7, tokenEnv: "T" },
});
const HOOK = SPECS.Executor.parse({
  type: "webhook",
  webhook: { url: "https://deploy.example.com", secretFile: "/s" },
});
const object = (kind: string, name: string, spec: unknown): GitObject =>
  ({ kind, name, metadata: { name }, spec, source: { file: "x.yaml", line: 1 } }) as GitObject;
const fleet = (update: object): Fleet =>
  object("Fleet", "edge", SPECS.Fleet.parse({ selector: {}, blueprint: "b", update })) as Fleet;

const OBJECTS = [object("Executor", "awx", AWX), object("Executor", "hook", HOOK)];

test.each<[string, object, string]>([
  ["no executor", {}, "updater"],
  ["the built-in executor, which needs no object", { executor: "updater" }, "updater"],
  ["AWX", { executor: "awx" }, "job"],
  ["a webhook", { executor: "hook" }, "job"],
  ["an executor that is missing from Git, without falling back to the updater", { executor: "gone" }, "none"],
])("selects the kind of executor for a fleet with %s [V41]", (_name, update, kind) => {
  expect(carrierOf(executorOf(OBJECTS, fleet(update))).kind).toBe(kind);
});

test("a stored Executor without its section does not fall back to the updater", () => {
  for (const type of ["awx", "webhook"] as const)
    expect(carrierOf({ name: "x", spec: { type }, params: {} }).kind).toBe("none");
});

test("an executor's secret is an environment variable or a file", () => {
  const nameOf = (name: string) => {
    const carrier = carrierOf(executorOf(OBJECTS, fleet({ executor: name })));
    return carrier.kind === "job" ? secretNameOf(carrier.job) : undefined;
  };
  expect(nameOf("awx")).toEqual({ kind: "env", name: "T" });
  expect(nameOf("hook")).toEqual({ kind: "file", name: "/s" });
});

test("a webhook request identifies the target, attempt and direction, and is identical on every retry", () => {
  const facts = {
    fleet: "edge",
    n: 3,
    host: "u1",
    attempt: 2,
    direction: "back" as const,
    hostName: "web-01",
    os: "linux",
    arch: "amd64",
    distribution: "otelcol",
    version: "0.160.0",
    executor: "hook",
    archive: null,
    params: {},
  };
  expect(webhookKey(facts)).toBe("edge/3/u1/2/back");
  expect(webhookBodyOf(facts)).toBe(webhookBodyOf({ ...facts }));
  expect(webhookKey({ ...facts, attempt: 3 })).not.toBe(webhookKey(facts));
});
