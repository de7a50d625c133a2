import { createServer, type Server } from "node:http";

/**
 * Serves the supervisor's own `/health`, if an endpoint is set. It returns 200 once `ready` is true, which does not
 * mean that a collector runs or that the server is reachable.
 */
export async function serveHealth(endpoint: string | undefined, ready: () => boolean): Promise<Server | undefined> {
  if (endpoint === undefined) return undefined;
  const { hostname: host, port } = new URL(`http://${endpoint}`);
  const server = createServer((request, response) => {
    response.writeHead(request.url !== "/health" ? 404 : ready() ? 200 : 503).end();
  });
  await new Promise<void>((resolve, reject) => {
    server.once("error", reject);
    server.listen(Number(port), host, resolve);
  });
  return server;
}
