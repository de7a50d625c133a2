/** Takes OTLP/HTTP traces in the JSON encoding, and keeps their spans. */
import { fastify } from "fastify";
import { z } from "zod";

const attributes = z
  .array(z.object({ key: z.string(), value: z.record(z.string(), z.unknown()) }))
  .transform((all) => Object.fromEntries(all.map(({ key, value }) => [key, Object.values(value)[0]])));
const span = z.object({
  traceId: z.hex().length(32),
  spanId: z.hex().length(16),
  parentSpanId: z.string().optional(),
  name: z.string(),
  status: z.object({ code: z.number().default(0) }),
  attributes,
});
const exported = z.object({
  resourceSpans: z.array(
    z.object({ resource: z.object({ attributes }), scopeSpans: z.array(z.object({ spans: z.array(span) })) }),
  ),
});

export type ReceivedSpan = z.output<typeof span> & { service: unknown };
export type OtlpReceiver = { url: string; spans: ReceivedSpan[]; close: () => Promise<void> };

/** Listens on a free loopback port. */
export async function startOtlpReceiver(): Promise<OtlpReceiver> {
  const spans: ReceivedSpan[] = [];
  const app = fastify({ forceCloseConnections: true });
  app.post("/v1/traces", ({ body }) => {
    for (const { resource, scopeSpans } of exported.parse(body).resourceSpans)
      for (const one of scopeSpans.flatMap((scope) => scope.spans))
        spans.push({ ...one, service: resource.attributes["service.name"] });
    return {};
  });
  return { url: await app.listen({ host: "127.0.0.1", port: 0 }), spans, close: () => app.close() };
}
