import { mkdirSync, mkdtempSync, rmSync, writeFileSync } from "node:fs";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { fastify, type FastifyInstance } from "fastify";
import { afterEach, beforeEach, describe, expect, it } from "vitest";
import { pageRoutes } from "./page.ts";

const person = { accept: "text/html,application/xhtml+xml,*/*;q=0.8" };
let folder: string;
let app: FastifyInstance;

beforeEach(() => {
  folder = mkdtempSync(join(tmpdir(), "myriarch-pages-"));
  app = fastify();
});
afterEach(async () => {
  await app.close();
  rmSync(folder, { recursive: true });
});

describe("with a built web UI", () => {
  beforeEach(async () => {
    mkdirSync(join(folder, "assets"));
    writeFileSync(join(folder, "index.html"), "<p>the pages</p>");
    writeFileSync(join(folder, "assets", "main-1a2b.js"), "export {};");
    writeFileSync(join(folder, "assets", "main-1a2b.js.gz"), "compressed");
    writeFileSync(join(folder, ".stamp"), "secret of nobody");
    await app.register(pageRoutes(folder));
  });
  it.each([
    "/",
    "/rollouts",
    "/rollouts/demo/1/targets/web.example.com",
    "/artifacts/otelcol/0.162.0",
    "/no/such/page?q=1",
  ])("answers %s with the HTML entry page, which must be revalidated", async (url) => {
    const answer = await app.inject({ url, headers: person });
    expect([answer.statusCode, answer.body]).toEqual([200, "<p>the pages</p>"]);
    expect(answer.headers["cache-control"]).toBe("no-cache");
  });
  it("serves content-hashed files as immutable, and compressed if the browser accepts it", async () => {
    const plain = await app.inject("/assets/main-1a2b.js");
    expect([plain.body, plain.headers["cache-control"]]).toEqual(["export {};", "public, max-age=31536000, immutable"]);
    const gzip = await app.inject({ url: "/assets/main-1a2b.js", headers: { "accept-encoding": "gzip" } });
    expect([gzip.body, gzip.headers["content-encoding"]]).toEqual(["compressed", "gzip"]);
    expect(gzip.headers["content-type"]).toMatch(/javascript/);
  });
  it.each(["/api/v1/nothing", "/assets/gone-9f.js", "/favicon.ico", "/v1/opamp", "/.stamp"])(
    "does not answer %s with a page",
    async (url) => expect((await app.inject({ url, headers: person })).statusCode).toBe(404),
  );
  it("returns 404 instead of the page to a client that does not accept HTML", async () => {
    expect((await app.inject({ url: "/rollouts", headers: { accept: "application/json" } })).statusCode).toBe(404);
  });
});

describe("without a built web UI", () => {
  it("serves a 503 page that explains how to build the UI and links to the API docs", async () => {
    await app.register(pageRoutes(folder));
    for (const url of ["/", "/rollouts/demo/1"]) {
      const answer = await app.inject({ url, headers: person });
      expect(answer.statusCode).toBe(503);
      for (const said of ["is not built", "npm run build", "/api/docs"]) expect(answer.body).toContain(said);
    }
    expect((await app.inject({ url: "/api/v1/agents", headers: person })).statusCode).toBe(404);
  });
});
