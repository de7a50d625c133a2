import { describe, expect, it } from "vitest";
import { parse } from "yaml";
import { connectionOf, editForContainer } from "./container-supervisor.ts";

describe("editForContainer", () => {
  it("changes nothing unless asked to", () => {
    const text = "agent:   {executable: /otelcol} # comment\n";
    expect(editForContainer(text, { relayed: false })).toBe(text);
  });

  it.each([
    ["", ["/layer"]],
    ["[/base]", ["/base", "/layer"]],
    ["[/base, $REMOTE_CONFIG, /enforced]", ["/base", "/layer", "$REMOTE_CONFIG", "/enforced"]],
  ])("gives the fallback the precedence of the remote configuration in %j", (files, expected) => {
    const edited = editForContainer(`agent:\n  config_files: ${files}\n`, { relayed: false, fallbackLayer: "/layer" });
    expect(parse(edited)).toEqual({ agent: { config_files: expected } });
  });

  it.each([
    ["123", "123"],
    ["a$b", "a$$b"],
  ])("writes the host name %s as text, also into an empty section", (hostName, written) => {
    expect(parse(editForContainer("agent:\n  description:\n", { relayed: false, hostName }))).toEqual({
      agent: { description: { non_identifying_attributes: { "host.name": written } } },
    });
  });
});

describe("connectionOf", () => {
  const endpoint = "wss://fleet.example.com/v1/opamp";

  it("expands variables", () => {
    const server = { endpoint: `\${env:URL}`, tls: { ca_file: `\${CA}`, cert_file: null } };
    expect(connectionOf({ server }, { URL: endpoint, CA: "/ca" })).toEqual({ endpoint, tls: { ca_file: "/ca" } });
  });

  it.each([
    [{ endpoint: "https://fleet.example.com" }, "server.endpoint must be a ws:// or wss:// URL"],
    [{ endpoint, tls: { cipher_suites: ["x"] } }, "server.tls.cipher_suites is not supported"],
  ])("refuses %j", (server, problem) => {
    expect(connectionOf({ server }, {})).toEqual({ problem });
  });
});
