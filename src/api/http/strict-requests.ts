/**
 * Rejects unknown or repeated query parameters, and text that PostgreSQL cannot store, before any handler runs.
 * Ignoring a misspelled filter would return the wrong rows.
 */
import type { FastifyInstance, FastifyRequest } from "fastify";
import { z } from "zod";
import { closest } from "../../domain/config/closest.ts";
import { failure } from "../../domain/errors.ts";

declare module "fastify" {
  interface FastifyContextConfig {
    /** The route's query parameters. Absent if the route is not in the OpenAPI document. */
    queryNames?: readonly string[];
  }
}

/** Applies to the routes that are registered later, on `app` or its children. */
export function rejectMalformedRequests(app: FastifyInstance): void {
  app.addHook("onRoute", (route) => {
    const query: unknown = route.schema?.querystring;
    if (query instanceof z.ZodObject) route.config = { ...route.config, queryNames: Object.keys(query.shape) };
    else if (query === undefined && route.schema?.summary !== undefined)
      route.config = { ...route.config, queryNames: [] };
  });
  app.addHook("preValidation", async (request) => {
    validateEncoding(request.url);
    // Load balancers, webhooks and download clients may add their own parameters.
    if (request.routeOptions.config.access !== "open") validateQuery(request, request.routeOptions.config.queryNames);
    refuseText(request.params, "path");
    refuseText(request.query, "query");
    refuseText(request.body, "body");
    refuseText(request.headers["idempotency-key"], "Idempotency-Key");
  });
}

/** The parser leaves invalid UTF-8 undecoded, which would give a filter that the client did not mean. */
function validateEncoding(url: string): void {
  try {
    decodeURIComponent(url.slice(url.indexOf("?") + 1));
  } catch (error) {
    throw failure("invalid_request", { message: "the query string is not valid percent-encoded UTF-8" }, error);
  }
}

function validateQuery(request: FastifyRequest, known: readonly string[] | undefined): void {
  const given = request.query;
  if (known === undefined || typeof given !== "object" || given === null) return;
  for (const [name, value] of Object.entries(given)) {
    if (!known.includes(name)) throw failure("invalid_request", { message: unknownText(name, known) });
    if (Array.isArray(value))
      throw failure("invalid_request", {
        message: `query parameter ${name} appears ${value.length} times; send it once`,
      });
  }
}

const MAX_NAME = 60;
function unknownText(name: string, known: readonly string[]): string {
  const shown = JSON.stringify(name.slice(0, MAX_NAME));
  if (known.length === 0) return `unknown query parameter ${shown}: this endpoint accepts none`;
  const near = closest(name, known);
  const hint = near === undefined ? "" : `did you mean ${near}? `;
  return `unknown query parameter ${shown}: ${hint}this endpoint accepts ${known.join(", ")}`;
}

/** PostgreSQL cannot store NUL or lone surrogates. Iterative, because a deeply nested body could overflow the stack. */
function refuseText(all: unknown, where: string): void {
  const open: unknown[] = [all];
  while (open.length > 0) {
    const value = open.pop();
    if (typeof value === "string") refuseOne(value, where);
    else if (isPlain(value)) for (const [key, inner] of Object.entries(value)) open.push(key, inner);
  }
}

function refuseOne(text: string, where: string): void {
  if (text.includes("\0")) throw failure("invalid_request", { message: `the ${where} contains a NUL character` });
  if (!text.isWellFormed())
    throw failure("invalid_request", { message: `the ${where} contains invalid Unicode (a lone surrogate)` });
}

/** Streams and buffers are left to their route to check. */
function isPlain(value: unknown): value is object {
  if (typeof value !== "object" || value === null) return false;
  const prototype: unknown = Object.getPrototypeOf(value);
  // Parsed values inherit from Object or, like the query, from an empty prototype.
  return Array.isArray(value) || prototype === null || Object.getPrototypeOf(prototype) === null;
}
