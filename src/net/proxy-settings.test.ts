import { inspect } from "node:util";
import { expect, test } from "vitest";
import { ProxyError } from "./proxy-error.ts";
import { isProxied, logProxies, proxyFor, type Environment } from "./proxy-settings.ts";

const BOTH = { HTTPS_PROXY: "http://secure:1", HTTP_PROXY: "http://plain:2" };
function routeOf(url: string, env: Environment): string {
  const proxy = proxyFor(new URL(url), env);
  return proxy instanceof ProxyError ? proxy.code : (proxy?.url.origin ?? "direct");
}

test.each<[string, Environment, string]>([
  ["https://a.test", {}, "direct"],
  ["https://a.test", BOTH, "http://secure:1"],
  ["wss://a.test", BOTH, "http://secure:1"],
  ["http://a.test", BOTH, "http://plain:2"],
  ["ws://a.test", BOTH, "http://plain:2"],
  ["https://a.test", { HTTP_PROXY: "http://plain:2" }, "direct"],
  ["https://a.test", { ...BOTH, https_proxy: "http://lower:3" }, "http://lower:3"],
  ["https://a.test", { ...BOTH, https_proxy: " " }, "http://secure:1"],
  ["https://a.test", { HTTPS_PROXY: "proxy:3128" }, "http://proxy:3128"],
  ["https://a.test", { HTTPS_PROXY: "https://u:p@[fd00::1]:3128/" }, "https://[fd00::1]:3128"],
  ["https://a.test", { ...BOTH, no_proxy: "b.test", NO_PROXY: "a.test" }, "http://secure:1"],
  ["https://a.test", { HTTPS_PROXY: "socks5://proxy:1080" }, "PROXY_INVALID"],
  ["https://a.test", { HTTPS_PROXY: "socks5://proxy:1080", NO_PROXY: "a.test" }, "direct"],
])("a request to %s with the environment %j is routed to %s", (url, env, route) => {
  expect(routeOf(url, env)).toBe(route);
});

test.each<[string, string[], string[]]>([
  [
    "",
    ["localhost", "a.localhost.", "127.8.0.1", "0x7f.1", "[::1]", "[::ffff:127.0.0.1]", "0.0.0.0", "[::]"],
    ["localhost.test", "10.0.0.1", "[fd00::1]"],
  ],
  ["*", ["a.test", "10.0.0.1"], []],
  ["a.test", ["a.test", "A.TEST.", "b.a.test:8443"], ["ba.test", "a.test.b"]],
  [".a.test, *.B.test\tc.test.", ["a.test", "x.a.test", "x.b.test", "c.test"], ["xb.test"]],
  ["a.test:443,b.test:8443", ["a.test", "b.test:8443"], ["a.test:8443", "b.test"]],
  ["10.1.0.0/16,192.0.2.7,0.1", ["10.1.255.1", "192.0.2.7"], ["10.2.0.1", "192.0.2.70", "10.0.0.1", "a.test"]],
  [
    "fd00::/8,2001:db8::1,[2001:db8::2]:8443",
    ["[fd12::1]", "[2001:db8:0::1]", "[2001:db8::2]:8443"],
    ["[2001:db8::2]"],
  ],
  [",,. 10.0.0.0/33 10.0.0.0/ /8 :443 [] *.", [], ["10.0.0.1", "a.test"]],
])("NO_PROXY=%j exempts only matching hosts and loopback", (NO_PROXY, direct, proxied) => {
  const hosts = [...direct, ...proxied];
  expect(hosts.filter((host) => isProxied(new URL(`https://${host}`), { ...BOTH, NO_PROXY }))).toEqual(proxied);
});

test("credentials are percent-decoded", () => {
  const proxy = proxyFor(new URL("https://a.test"), { HTTPS_PROXY: "CORP%5Cana:p%40ss%2F@proxy:3128" });
  expect(proxy).toMatchObject({ headers: { "proxy-authorization": `Basic ${btoa("CORP\\ana:p@ss/")}` } });
});

test.each([
  ["http://ana:7654321@proxy:3128", "info"],
  ["http://ana:7654/321@proxy:3128", "warn"],
  ["http://ana:7654#321@proxy:3128", "warn"],
  ["http://ana:7654%@proxy:3128", "warn"],
  ["http://ana:7654@proxy:port", "warn"],
  ["socks5://ana:7654@proxy", "warn"],
])("%s is logged as %s without its credentials", (HTTPS_PROXY, level) => {
  const lines: unknown[][] = [];
  const note = (name: string) => (fields: object) => void lines.push([name, fields]);
  logProxies({ info: note("info"), warn: note("warn") }, { HTTPS_PROXY });
  expect(lines.map(([name]) => name)).toEqual([level]);
  expect(inspect(lines, { depth: null })).not.toMatch(/ana|7654/);
});
