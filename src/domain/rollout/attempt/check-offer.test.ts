import { describe, expect, test } from "vitest";
import { refuseOffer, type OfferHost } from "./check-offer.ts";

const host: OfferHost = {
  hostName: "web-01",
  serviceName: "otelcol-contrib",
  os: "linux",
  arch: "amd64",
  capabilities: 0x2n,
  version: "0.161.0",
  missing: ["receivers/kafka"],
  updater: { capabilities: 0x8n, link: "linked", linkReason: "" },
};

describe("a configuration that the collector cannot run", () => {
  test.each([
    [
      "is refused with a message that names the missing components",
      {},
      { version: null, config: "bb" },
      "incompatible",
    ],
    [
      "is not refused with an upgrade, because the new version may have the components",
      {},
      { version: "0.162.0", config: "bb" },
      undefined,
    ],
    ["is not offered when the version runs already", {}, { version: "0.161.0", config: "bb" }, "incompatible"],
    [
      "is refused with a downgrade, because the configuration is sent first",
      {},
      { version: "0.160.0", config: "bb" },
      "incompatible",
    ],
    ["does not block an offer that changes only the version", {}, { version: "0.162.0", config: null }, undefined],
    ["is offered when nothing is missing", { missing: [] }, { version: null, config: "bb" }, undefined],
    ["is offered when nothing is known", { missing: null }, { version: null, config: "bb" }, undefined],
  ])("%s", (_, change, goal, code) => {
    const refusal = refuseOffer({ ...host, ...change }, goal, "otelcol-contrib");
    expect(refusal?.code).toBe(code);
    if (code === "incompatible") expect(refusal?.message).toContain("receivers/kafka");
  });
});
