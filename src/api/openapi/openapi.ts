/** Generates the OpenAPI 3.1 document from the request and response schemas. */
import swagger from "@fastify/swagger";
import swaggerUi from "@fastify/swagger-ui";
import type { FastifyPluginAsync } from "fastify";
import { jsonSchemaTransform, jsonSchemaTransformObject } from "fastify-type-provider-zod";
import { nameSchemas } from "./named-schemas.ts";
import { describeProblems, type Described } from "./openapi-problems.ts";

nameSchemas();

type RouteSeen = { method: string; url: string };
declare module "fastify" {
  interface FastifyInstance {
    /** All routes, including those that the OpenAPI document omits. */
    routesSeen: readonly RouteSeen[];
  }
}

/** Collects the routes that are registered after it. */
export const describeApi = (version: string, sessionCookie: string): FastifyPluginAsync => {
  const plugin: FastifyPluginAsync = async (app) => {
    const routes: RouteSeen[] = [];
    app.decorate("routesSeen", routes);
    app.addHook("onRoute", ({ method, url }) => {
      for (const it of [method].flat()) routes.push({ method: it, url });
    });
    await app.register(swagger, {
      openapi: {
        openapi: "3.1.0",
        info: {
          title: "Myriarch",
          version,
          description:
            "Myriarch keeps fleets of OpenTelemetry Collectors at the configuration and version that a Git " +
            "repository specifies. Errors are `application/problem+json` with a stable `code`. Times are RFC 3339 " +
            "in UTC.",
        },
        components: {
          securitySchemes: {
            bearer: { type: "http", scheme: "bearer", description: "An API token." },
            session: { type: "apiKey", in: "cookie", name: sessionCookie },
          },
        },
        security: [{ bearer: [] }, { session: [] }],
      },
      transform: (route) => {
        const { schema: plain, url } = jsonSchemaTransform(route);
        const schema = takesKey(route.route) ? withKey(plain ?? {}) : openly(route.route, plain);
        // Hide routes without a summary, such as the web UI's files.
        return { schema: schema?.summary === undefined ? { ...schema, hide: true } : schema, url };
      },
      transformObject: (described) => {
        const document = jsonSchemaTransformObject(described);
        return withoutUnused(describeProblems(document as Described) as typeof document);
      },
    });
  };
  return shared(plugin);
};

type Route = { method: string | string[]; config?: { access?: string; idempotency?: string } };
/** Must match the hook in `idempotency.ts`. */
const takesKey = ({ method, config }: Route): boolean =>
  config?.access !== "open" &&
  config?.idempotency !== "none" &&
  [method].flat().some((it) => !["GET", "HEAD", "OPTIONS"].includes(it));

/** Marks operations that need no API credential. */
const openly = <S extends object | undefined>({ config }: Route, schema: S): S =>
  config?.access === "open" ? { security: [], ...schema } : schema;

const withKey = <S extends { headers?: unknown }>(schema: S): S => ({
  ...schema,
  headers: {
    type: "object",
    properties: {
      "idempotency-key": {
        type: "string",
        minLength: 1,
        maxLength: 200,
        description:
          "Makes the request safe to retry. Repeating a request with the same key within 24 hours returns the " +
          "original response (`Idempotent-Replayed: true`) without running it again. Reusing the key for a " +
          "different request returns 422. A retry while the first request is in progress returns 409.",
      },
    },
  },
});

/** `/api/v1/openapi.json` and the browsable `/api/docs`. */
export const publishDescription: FastifyPluginAsync = async (app) => {
  app.get("/api/v1/openapi.json", async (_request, reply) => reply.type("application/json").send(app.swagger()));
  await app.register(swaggerUi, {
    routePrefix: "/api/docs",
    staticCSP: true,
    uiConfig: { persistAuthorization: false },
  });
};

/** Hooks of the plugin reach the whole application, not only its own scope. */
const shared = (plugin: FastifyPluginAsync): FastifyPluginAsync =>
  Object.assign(plugin, { [Symbol.for("skip-override")]: true });

/** Each named schema is generated for both input and output. This removes the unreferenced ones. */
function withoutUnused(document: ReturnType<typeof jsonSchemaTransformObject>): typeof document {
  if (!("components" in document)) return document;
  const { schemas, ...components } = document.components ?? {};
  const used = new Set<string>();
  const look = (value: unknown): void => {
    for (const [, name = ""] of JSON.stringify(value).matchAll(/"#\/components\/schemas\/(\w+)"/g)) {
      if (used.has(name)) continue;
      used.add(name);
      look(schemas?.[name]);
    }
  };
  look(document.paths);
  const kept = Object.entries(schemas ?? {}).filter(([name]) => used.has(name));
  return { ...document, components: { ...components, schemas: Object.fromEntries(kept) } } as typeof document;
}
