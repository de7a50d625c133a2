import { expect, it } from "vitest";
import { maskSpec } from "./mask-spec.ts";

it.each([
  [{ token: "x" }, { token: "[masked]" }],
  [{ token: "${env:TOKEN}", password: "{{ .parameters.password }}" }, undefined],
  [
    { extensions: { bearertokenauth: { token: "x", scheme: "Bearer" } } },
    { extensions: { bearertokenauth: { token: "[masked]", scheme: "Bearer" } } },
  ],
  [
    { api_keys: ["a", "b"], pin: 1 },
    { api_keys: ["[masked]", "[masked]"], pin: 1 },
  ],
  [[{ name: "authorization", value: "x" }], [{ name: "authorization", value: "[masked]" }]],
  [
    { headers: { "x-team": "k3y", authorization: "${env:KEY}", "x-default": "${env:KEY:-k3y}" } },
    { headers: { "x-team": "[masked]", authorization: "${env:KEY}", "x-default": "${env:KEY:-[masked]}" } },
  ],
  [{ headers: [{ name: "x-team", value: "k3y" }] }, { headers: [{ name: "x-team", value: "[masked]" }] }],
  [{ endpoint: "${env:HOST:-localhost}:4317" }, undefined],
  [{ token: "${env:TOKEN:-k3y}" }, { token: "${env:TOKEN:-[masked]}" }],
  [{ endpoint: "https://ana:x@example.com" }, { endpoint: "https://[masked]@example.com" }],
  [{ parameters: { token: { type: "string", required: true } } }, undefined],
  [
    { token: 1234, secret: null, password: "" },
    { token: "[masked]", secret: null, password: "" },
  ],
])("maskSpec shows %j as %j (undefined means unchanged)", (spec, shown) => {
  expect(maskSpec(spec)).toEqual(shown ?? spec);
});
