import { once } from "node:events";
import { createServer, type AddressInfo } from "node:net";
import { request } from "undici";
import { expect, it, onTestFinished } from "vitest";
import { createDispatcher } from "./dispatcher.ts";

it("sends no second request on a connection to a proxy that answers only one", async () => {
  // Like a tinyproxy whose close is late: it never says `Connection: close`.
  const proxy = createServer((socket) => {
    socket.on("error", () => undefined);
    socket.once("data", () => {
      socket.write("HTTP/1.1 200 OK\r\nContent-Length: 2\r\n\r\nok");
      socket.once("data", () => socket.destroy());
    });
  });
  await once(proxy.listen(0, "127.0.0.1"), "listening");
  const env = { http_proxy: `http://127.0.0.1:${(proxy.address() as AddressInfo).port}` };
  const dispatcher = createDispatcher({ env, connectTimeoutMs: 120_000 });
  onTestFinished(async () => {
    await dispatcher.destroy();
    proxy.close();
  });
  for (let round = 0; round < 4; round += 1) {
    const { body } = await request("http://site.test/", { dispatcher });
    expect(await body.text()).toBe("ok");
  }
});
