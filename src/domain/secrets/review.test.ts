import { expect, test } from "vitest";
import { parse } from "yaml";
import { valuesOf } from "./detect.ts";
import { rootPlace } from "./place.ts";
import { findLikelySecrets } from "./review.ts";

const listed = (settings: string): number =>
  [...valuesOf({ exporters: { x: parse(settings) as unknown } }, rootPlace())].filter(
    (value) => findLikelySecrets(value).length > 0,
  ).length;

test.each([
  "attributes: [{key: backend.token, value: onlyLetters}]",
  "attributes: [{key: db.password, value: 'pine(77) tree'}]",
  "attributes: [{key: db.password, value: 4711}]",
  "attributes: [{key: token.main, value: swordfish}]",
  "attributes: [{key: password, value: '${env:P:-swordfish}'}]",
  "attributes: [{key: vendor, value: 9f86d081884c7d659a2feaa0c55ad015}]",
  "attributes: [{key: vendor, value: qwErtYuiOpasDfgHjkLzxCvbNm}]",
  `operators: [{type: add, field: 'attributes["password"]', value: swordfish}]`,
  `statements: ['set(attributes["password"], "swordfish")']`,
  `statements: ['set(attributes["a"], Concat(["x", "9f86d081884c7d659a2feaa0c55ad015"], ""))']`,
  "headers: {X-Vendor: 0a1b2c3d-1f2e-4d5c-8a9b-001122334455}",
  "endpoint: https://a.test/ingest/9f86d081884c7d659a2feaa0c55ad015",
  "endpoint: https://a.test/?key=a1b2c3d4e5f6",
  "pass: swordfish",
])("the setting %s is likely a secret", (settings) => {
  expect(listed(settings)).toBe(1);
});

test.each([
  "password: replaced-already",
  "password: $LEGACY",
  "attributes: [{key: password, value: REDACTED}, {key: token, value: '***'}, {key: token, value: '${env:T}'}]",
  "attributes: [{key: service.instance.id, value: 9f86d081884c7d659a2feaa0c55ad015}, {key: env, value: prod-eu-1}]",
  `operators: [{field: attributes.token, value: 'EXPR(env("TOKEN"))'}]`,
  "relabel_configs: [{target_label: __param_token, replacement: $$1}]",
  `statements: ['replace_pattern(body, "password=[^ ]+", "password=***")', 'delete_key(attributes, "token")']`,
  "headers: {X-Scope-OrgID: team1a2b3c4d5, Content-Type: application/x-protobuf, Authorization: 'Api-Key ${env:K}'}",
  "endpoint: https://ana:${env:P}@a1b2c3d4e5f6a7b8c9d0e1.elb.test/workspaces/ws-0a1b2c3d-1f2e-4d5c-8a9b-001122334455",
  "{max_tokens: 100, token_refresh: 1h30m0s, bearer_token_file: /run/token, access_token_passthrough: true}",
  "metrics: [ApproximateNumberOfMessagesNotVisible, container_cpu_cfs_throttled_periods_total]",
  `ca_pem: "-----BEGIN CERTIFICATE-----\\nMIIB9f86d081884c7d659a2feaa0\\n-----END CERTIFICATE-----"`,
])("the setting %s has no likely secret apart from a certain one", (settings) => {
  expect(listed(settings)).toBe(0);
});
