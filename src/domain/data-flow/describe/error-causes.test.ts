import { expect, test } from "vitest";
import type { Finding } from "../finding.ts";
import { causeOfError } from "./error-causes.ts";
import { headlineOf as headlineOfFinding } from "./headline.ts";

const headlineOf = (error: string) => causeOfError({ kind: "exporter", id: "otlp/$&" }, `${error} tenant-7`)?.headline;

test.each([
  ["code = Unauthenticated desc = request to http://a/v1/logs responded with HTTP Status Code 401", "401"],
  ["remote write returned HTTP status 429 Too Many Requests", "429"],
  ["code = PermissionDenied desc = no", "PermissionDenied"],
  ["responded with HTTP Status Code 502, Message=connection refused", "502"],
  ["code = Unavailable desc = dial tcp 10.0.0.1:401: connect: connection refused", "refuses"],
  ["tls: failed to verify certificate: x509: expired", "TLS"],
])("the headline for %s has the component and %s, and none of the text", (error, part) => {
  expect([part, "otlp/$&", "tenant-7"].map((it) => headlineOf(error)?.includes(it))).toEqual([true, true, false]);
});

test("an unknown error has no cause", () => {
  expect(headlineOf("dropped 401 items")).toBeUndefined();
});

test.each([
  ["exporter", true],
  ["receiver", false],
])("whether the headline for a removed %s says that the exporter is removed", (removed, expected) => {
  const finding = { site: { kind: "exporter", signal: "logs", id: "otlp" }, details: { removed } } as Finding;
  expect(headlineOfFinding(finding).includes("removes exporter otlp")).toBe(expected);
});
