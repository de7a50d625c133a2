/** Compares two OpenAPI documents: which changes break a client that was written against the older one? */
import { schemaBreaks, type Comparison, type Schema } from "./schema-breaks.ts";

type Body = { required?: boolean; content?: Record<string, { schema?: Schema }>; headers?: Record<string, unknown> };
type Parameter = { in: string; name: string; required?: boolean; schema: Schema };
type Operation = {
  operationId?: string;
  parameters?: Parameter[];
  requestBody?: Body;
  responses: Record<string, Body>;
};
export type OpenApi = { paths: Record<string, Record<string, Operation>> };

export function openApiBreaks(before: OpenApi, after: OpenApi): string[] {
  return Object.entries(before.paths).flatMap(([path, operations]) =>
    Object.entries(operations).flatMap(([method, old]) => {
      const [at, now] = [`${method.toUpperCase()} ${path}`, after.paths[path]?.[method]];
      return now === undefined ? [`${at}: is gone`] : operationBreaks(old, now, at, { before, after });
    }),
  );
}

function operationBreaks(old: Operation, now: Operation, at: string, documents: Comparison["documents"]): string[] {
  const input: Comparison = { direction: "input", documents };
  const needsBody = now.requestBody?.required === true && old.requestBody?.required !== true;
  return [
    // Generated clients name their methods after `operationId`.
    ...(old.operationId === undefined || old.operationId === now.operationId ? [] : [`${at}: operationId changed`]),
    ...schemaBreaks(parametersOf(old), parametersOf(now), `${at} parameters`, input),
    ...(needsBody ? [`${at} body: is now required`] : []),
    ...bodyBreaks(old.requestBody ?? {}, now.requestBody ?? {}, `${at} body`, input),
    ...Object.entries(old.responses).flatMap(([status, response]) => {
      const next = now.responses[status];
      if (next === undefined) return [`${at} ${status}: is gone`];
      return bodyBreaks(response, next, `${at} ${status}`, { direction: "output", documents });
    }),
  ];
}

function parametersOf({ parameters = [] }: Operation): Schema {
  const nameOf = (parameter: Parameter): string => `${parameter.in}:${parameter.name}`;
  return {
    type: "object",
    properties: Object.fromEntries(parameters.map((parameter) => [nameOf(parameter), parameter.schema])),
    required: parameters.filter(({ required }) => required === true).map(nameOf),
  };
}

function bodyBreaks(old: Body, now: Body, at: string, comparison: Comparison): string[] {
  const lostHeaders = Object.keys(old.headers ?? {}).filter((name) => now.headers?.[name] === undefined);
  return [
    ...lostHeaders.map((name) => `${at} header ${name}: is gone`),
    ...Object.entries(old.content ?? {}).flatMap(([type, { schema = {} }]) => {
      const next = now.content?.[type];
      return next === undefined ? [`${at} ${type}: is gone`] : schemaBreaks(schema, next.schema ?? {}, at, comparison);
    }),
  ];
}
