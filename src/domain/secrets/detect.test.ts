import fc from "fast-check";
import { describe, expect, it } from "vitest";
import { parse, stringify } from "yaml";
import { redactConfig } from "../agents/redact-config.ts";
import { createRedactor, secretsOfConfig } from "../diagnostics/redact-lines.ts";
import { emitYaml } from "../fleet/emit-yaml.ts";
import type { GitObject } from "../gitops/kinds.ts";
import { knownSecrets } from "../gitops/known-secrets.ts";
import { maskSpec } from "../gitops/mask-spec.ts";
import type { PlainMap } from "../gitops/parse/plain-json.ts";
import { commentScrubber, findSecrets } from "../import/secrets.ts";
import { maskJsonLine } from "./logs.ts";
import { maskInText } from "./mask.ts";
import { maskedLines, maskYaml } from "./yaml.ts";

/** A configuration with these settings, and the secret in place of `§`. */
const configOf = (settings: string, secret = ""): PlainMap => ({
  exporters: {
    x: parse(settings, (_, value) => (typeof value === "string" ? value.split("§").join(secret) : value)) as PlainMap,
  },
});

const FRAGMENT = /QZ|ZQ/;
/** Secrets in which `QZQ` surrounds each special character, so that `FRAGMENT` detects any leaked part. */
const secretWith = (characters: string): fc.Arbitrary<string> =>
  fc
    .array(fc.constantFrom(...characters.split("")), { minLength: 1, maxLength: 5 })
    .map((some) => `QZQ${some.map((it) => `${it}QZQ`).join("")}`);
const USUAL = "@#/?:!$%^*()[]<>|~+,;&é";
const ANY = `${USUAL}={}"'\\ `;

const OPAQUE_FIELDS = `password auth_password keystore_password ssh_passphrase token access_token installation_token
  secret client_secret access_key_secret api_key access_key secret_access_key secret_key private_key ingest_key hmac_key
  instrumentation_key application_key service_account_key client_certificate_key key_pem`.split(/\s+/);

it.each(OPAQUE_FIELDS)("the opaque field %s is a secret, and its file is not", (name) => {
  expect(findSecrets({ [name]: "a", [`${name}_file`]: "b" }, false)).toMatchObject([{ values: ["a"] }]);
});

describe("import replaces exactly the secret, and no view keeps a fragment", () => {
  it.each([
    ["clientSecret: §", `${ANY}\n`],
    ["api: {key: §, site: eu}", ANY],
    ["api::key: §", ANY],
    ["community: §", ANY],
    ["tokens: [§]", ANY],
    ['htpasswd: {inline: "ana:§\\nkim:${env:KIM}\\n"}', ANY],
    ["authorization: {type: Bearer, credentials: §}", ANY],
    ["headers: {Authorization: Bearer §}", ANY],
    ["headers: [{default_value: §, key: X-Auth}]", ANY],
    ["http_headers: {X-Key: {values: [§]}}", ANY],
    ["required_header: {key: X-Hook, value: §}", ANY],
    ["env: [{name: DB_PASSWORD, value: §}]", ANY],
    ["token: ${env:T:-§}", USUAL],
    ["endpoint: ${env:URL:-https://ana:§@a.test}", USUAL],
    ["endpoint: https://ana:§@a.test:9200/x?mail=b@c.test", `${USUAL}"'\\ `],
    ["endpoint: amqp://${env:USER}:§@a.test", `${USUAL}=`],
    ["endpoints: ['redis://:§@a.test']", USUAL],
    ["endpoint: https://a.test/?a=b&api_key=§&c=d", USUAL],
    ["dsn: https://§@a.test/4", "-_"],
    ["datasource: postgres://ana@corp:§@db/shop?sslmode=disable", `${USUAL} `],
    ["datasource: ana:§@tcp(db:3306)/shop", ANY],
    ["datasource: ana/§@db:1521/shop", ANY],
    ["datasource: host=db password=§ port=1", `${USUAL}=`],
    ["datasource: host=db password = '§' port=1", `${USUAL}=" `],
    ["datasource: Server=db;User Id=ana;Password=§;Initial Catalog=shop", `${USUAL} `],
    ["datasource: Server=db;Pwd={§};Port=1", `${USUAL}= `],
    ["connection: Endpoint=sb://a.test/;SharedAccessKeyName=read;SharedAccessKey=§;EntityPath=x", "+/="],
    ["connection_string: InstrumentationKey=§;IngestionEndpoint=https://a.test", "-"],
    ["args: [--user, ana, --password, §, run]", ANY],
    ["attributes: [{key: com.splunk.hec.access_token, value: §}]", "123"],
    ["attributes: [{key: authorization, value: Splunk §}]", "123"],
    [`operators: [{type: add, field: 'resource["hec.access_token"]', value: §}]`, "123"],
    ["operators: [{type: add, value: §, field: attributes.api_key}]", "123"],
    ["operations: [{action: add_label, new_label: token, new_value: §}]", "123"],
    ["relabel_configs: [{target_label: __param_token, replacement: §}]", "123"],
    [`statements: ['set(log.attributes["api_key"], "§")']`, "123"],
    ["args: ['-Ddb.password=§']", USUAL],
    [`body: '{"user": "ana", "password": "§"}'`, USUAL],
  ])("with the settings %s", (settings, characters) => {
    const check = (secret: string): void => {
      const config = configOf(settings, secret);
      const found = findSecrets(config, false);
      expect(found).toMatchObject([{ values: [secret] }]);
      const texts = [
        emitYaml(config) ?? secret,
        stringify(config, { lineWidth: 30, minContentWidth: 0 }),
        stringify(config, { collectionStyle: "flow" }),
        stringify(config, { defaultStringType: "BLOCK_LITERAL", defaultKeyType: "PLAIN", indentSeq: false }),
        stringify(config, { lineWidth: 0 }).replaceAll(/^/gm, "# ").replaceAll("\n", "\r\n"),
        JSON.stringify(config),
      ];
      const damaged = texts
        .map((text) => ({ text, masked: maskYaml(text) }))
        .filter(({ text, masked }) => FRAGMENT.test(masked) || masked.split("\n").length !== text.split("\n").length);
      expect(damaged).toEqual([]);
      const logged = secret.includes("\n") ? "" : createRedactor(secretsOfConfig(config))(`refused ${secret}`);
      const views = [maskSpec({ config }), redactConfig(config)];
      expect(JSON.stringify([found[0]?.replacement, logged, views])).not.toMatch(FRAGMENT);
    };
    fc.assert(fc.property(secretWith(characters), check), { numRuns: 30 });
  });
});

it.each([
  "dsn: tcp://db.test:9000/logs",
  "datasource: host=db user=ana sslmode=disable",
  "connection: Endpoint=sb://a.test/;SharedAccessKeyName=read;SharedAccessKey=${env:KEY}",
  "endpoint: https://ana:${env:PASSWORD}@a.test",
  "endpoint: https://a.test:8443/users/ana@b.test",
  "endpoint: http://[::1]:80/@x",
  "headers: {Authorization: 'Bearer ${file:${env:DIR}/token}'}",
  "cors: {allowed_headers: [Authorization]}",
  "auth: {authenticator: bearertokenauth/in}",
  "token_url: https://a.test/token",
  "actions: [{key: password, action: delete}]",
  "routing_key: traceID",
  "args: [--no-password, run, --token-file, a, --ask-password, --verbose]",
  `statements: ['set(attributes["password"], "REDACTED")', 'IsMatch(attributes["token"], "abc12345")']`,
  `statements: ['replace_pattern(body, "password=[^ ]+", "password=***")']`,
])("%s is neither replaced nor masked", (settings) => {
  expect(findSecrets(configOf(settings), false)).toEqual([]);
  expect(maskYaml(settings)).toBe(settings);
});

it.each([
  "headers: {X-Tenant: QZQ}",
  "password: $QZQ",
  "actions: [{key: password, value: QZQ-redacted-1}]",
  "password: QZQ${env:REST}",
  "endpoint: https://QZQ@a.test",
  `statements: ['replace_pattern(body, "x", "a password=QZQ")']`,
])("%s is masked, but not replaced", (settings) => {
  expect(findSecrets(configOf(settings), false)).toEqual([]);
  expect(maskYaml(settings)).not.toMatch(FRAGMENT);
});

it.each([
  'password: "QZQ\nnext: 1',
  'a: "unclosed\npassword: QZQ',
  "a: [unclosed\napi:\n  key: QZQ",
  "a: 1\n   password: QZQ",
  "    api:\n\tkey: QZQ",
  "password:QZQ",
  "password:\u00A0QZQ",
  "password = QZQ",
  "password: QZQ #QZQ",
  "password: #QZQ",
  "password: *QZQ",
  "password: &QZQ\n",
  "password: !QZQ",
  "password: 'QZQ'QZQ'",
  "password: QZQ: QZQ",
  "password: [QZQ]QZQ",
  "a: {password: QZQ,QZQ}",
  "a: &t QZQ\ntoken: *t",
  "a: &t {key: QZQ}\napi:\n  <<: *t",
  "token: QZQ-QZQ\nnote: was QZQ-QZQ # QZQ-QZQ",
  "api:\n  # key: QZQ\n  site: eu",
  "data:\n  relay: |\n    api:\n      key: QZQ",
  "key_pem: |\n-----BEGIN PRIVATE KEY-----\nQZQ\n-----END PRIVATE KEY-----",
  `spec:\n  config:\n    token: '{{ parameters.t | default: "QZQ" }}'`,
  `note: glpat-${"QZ".repeat(10)}`,
])("unusual or invalid YAML is masked: %j", (yaml) => {
  expect(maskYaml(yaml)).not.toMatch(FRAGMENT);
});

it("masks all parts of a GitHub token that contains a JSON web token", () => {
  const token = `ghs_123456_eyJ${"QZ".repeat(12)}.eyJ${"QZ".repeat(200)}.QZ-_QZ`;
  expect(maskInText(`refused ${token}. Try again`)).toBe("refused [masked]. Try again");
});

it("does not give away a password that is an ordinary word", () => {
  expect(maskYaml("driver: postgres\npassword: postgres")).toBe("driver: postgres\npassword: [masked]");
});

it("masks inside a line of our own log, which stays JSON", () => {
  const lineOf = (secret: string): string => JSON.stringify({ msg: `no "db":\nhost=a password='${secret}'`, n: 1 });
  expect(maskJsonLine(lineOf('a"b c'), "*")).toBe(lineOf("*"));
});

it("finds a position again after masking", () => {
  const line = "b: {token: a-rather-long-secret, typo: 1}";
  const [, masked] = maskedLines(`token: x\n${line}`);
  expect(masked?.text.slice(masked.positionOf(line.indexOf("typo")))).toBe("typo: 1}");
});

it.each([
  ["headers", ' Authorization: "Basic QZ"', ' Authorization: "Basic REMOVED"'],
  ["api", " key: QZQ-QZQ", " key: REMOVED"],
  ["tokens", " - QZQ-QZQ", " - REMOVED"],
  ["x", " api:\n   key: QZ # old", " api:\n   key: REMOVED # old"],
  ["x", " was https://ana:QZ@QZ@a.test before", " was https://ana:REMOVED@a.test before"],
  ["x", " old password: QZ", " old password: REMOVED"],
  ["x", " TOKEN: ask the platform team\n token: <yours>\n token: ${env:T}", undefined],
  ["tokens", " rotated monthly", undefined],
])("scrubbing a comment below the key %s removes only secrets: %j", (key, comment, expected) => {
  const yaml = `${key}:\n${comment.replaceAll(/^/gm, "  #")}\n`;
  expect(commentScrubber(yaml, [])(comment)).toBe(expected ?? comment);
});

it.each([
  ["attributes: [{key: password, value: §}]", "QZQ7QZQ", "[masked]"],
  ["attributes: [{key: password, value: §}]", "swordfish", "[masked]"],
  ["attributes: [{key: password, value: §}]", "Q!", "[masked]"],
  ["attributes: [{key: password, value: '${env:P:-§}'}]", "QZQ QZQ", "[masked]"],
  [`statements: ['set(attributes["password"], "§")']`, "swordfish", "[masked]"],
  ["attributes: [{key: password, value: §}]", "REDACTED", "REDACTED"],
])("with the settings %s, a telemetry record shows the value %s as %s", (settings, value, shown) => {
  const known = knownSecrets([{ kind: "Blueprint", spec: { config: configOf(settings, value) } } as GitObject]);
  expect(maskInText(`+ password: ${value}`, known)).toBe(`+ password: ${shown}`);
});
