/** Spans for the requests that act on a commit: its webhook delivery and the controls of its rollouts. */
import type { FastifyInstance } from "fastify";
import type { RecordWork, Subject } from "../../domain/trace.ts";

declare module "fastify" {
  interface FastifyRequest {
    /**
     * For the request's log line and span. Handlers set it after authentication, so unauthenticated clients cannot add
     * to a trace.
     */
    subject?: Subject | undefined;
  }
}

/** Records each answered request that has a subject. */
export function traceRequests(app: FastifyInstance, record: RecordWork): void {
  app.addHook("onResponse", async ({ subject, id, method, url, routeOptions }, { statusCode, elapsedTime }) => {
    if (subject === undefined) return;
    const [route, endMs] = [routeOptions.url ?? "", Date.now()];
    record({
      name: `${method} ${route}`,
      kind: "server",
      subject,
      startMs: endMs - elapsedTime,
      endMs,
      attributes: {
        "http.request.method": method,
        "http.route": route,
        "http.response.status_code": statusCode,
        "url.path": url.split("?")[0] ?? "",
        "myriarch.request_id": id,
      },
      error: statusCode >= 500 ? String(statusCode) : undefined,
    });
  });
}
