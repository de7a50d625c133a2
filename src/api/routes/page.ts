/** Serves the built web UI from `web/`, with the same HTML file for every route. Its data comes from the API. */
import fastifyStatic from "@fastify/static";
import { existsSync } from "node:fs";
import { join } from "node:path";
import type { FastifyInstance, FastifyPluginAsync, FastifyReply, FastifyRequest } from "fastify";

/**
 * Files in `assets` have a content hash in their name, so they are immutable. All other files are revalidated on each
 * use.
 */
const FOR_EVER = "public, max-age=31536000, immutable";
const ASK_AGAIN = "no-cache";

/** Serves the build in `webDir`. Without a build, pages show a notice and the API still works. */
export const pageRoutes =
  (webDir: string): FastifyPluginAsync =>
  async (app) => {
    if (!existsSync(join(webDir, "index.html"))) return routePages(app, sayNotBuilt);
    await app.register(fastifyStatic, {
      root: webDir,
      index: false,
      cacheControl: false,
      wildcard: false,
      dotfiles: "deny",
      preCompressed: true,
      // Each file gets its own routes, and its compressed copies are served under those.
      globIgnore: ["**/*.br", "**/*.gz"],
      setHeaders: (reply, path) => void reply.header("cache-control", path.includes("/assets/") ? FOR_EVER : ASK_AGAIN),
    });
    routePages(app, (_request, reply) => reply.sendFile("index.html"));
  };

/** Serves the same HTML for `/` and every path of the client-side router. */
function routePages(app: FastifyInstance, send: (request: FastifyRequest, reply: FastifyReply) => FastifyReply): void {
  app.get("/", send);
  app.get("/*", (request, reply) => (isPage(request) ? send(request, reply) : reply.callNotFound()));
}

/**
 * Matches browser navigations, but not missing files, API calls or OpAMP. A dot does not imply a file, because host
 * names and versions have dots.
 */
const isPage = ({ url, headers }: FastifyRequest): boolean => {
  const [path = "/"] = url.split("?");
  return (
    (headers.accept ?? "").includes("text/html") &&
    !/^\/(api|v1|assets)(\/|$)/.test(path) &&
    !/^\/[^/]*\.\w+$/.test(path)
  );
};

const NOT_BUILT = `<!doctype html>
<html lang="en"><head><meta charset="utf-8"><title>Myriarch: web UI not built</title></head><body>
<h1>The web UI is not built</h1>
<p>Rollouts are not affected. The API works and is documented at <a href="/api/docs/">/api/docs</a>.</p>
<p>To get the web UI, run <code>npm run build</code> where the server is installed, then restart the server.</p>
</body></html>
`;
const sayNotBuilt = (_request: FastifyRequest, reply: FastifyReply): FastifyReply =>
  reply.code(503).type("text/html; charset=utf-8").header("cache-control", "no-store").send(NOT_BUILT);
