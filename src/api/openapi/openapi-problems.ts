/**
 * What the description says of every call beyond its own schemas: the problems that any call may answer, as
 * `application/problem+json` with one schema, and 304 for who has the answer already.
 */
type Content = Record<string, { schema?: { $ref?: string } }>;
type Answer = { description?: string; content?: Content; headers?: Record<string, unknown> };
type Operation = { responses?: Record<string, Answer> };
export type Described = { paths?: Record<string, Record<string, Operation>> };

const PROBLEM = { $ref: "#/components/schemas/Problem" };
/** Words of each status; every call may answer these. */
const ANY_CALL: Record<string, string> = {
  400: "the request does not fit the schema; `issues` says where",
  401: "no valid credential",
  403: "the role of the credential does not allow it",
  404: "it does not exist",
  413: "the body is too large",
  415: "the body is of another media type",
  429: "too many requests; Retry-After says when to try again",
  431: "address and headers are too large",
  500: "an error of the server; its log has it under requestId",
  503: "a part of the server is away; trying again is safe",
};
const OTHERS: Record<string, string> = {
  409: "it does not fit the present state; the detail says why",
  422: "the same Idempotency-Key came with another request",
  502: "another system that is needed answers with an error",
};
const NOT_CHANGED: Answer = { description: "nothing changed since the ETag that If-None-Match names" };

/** Completes the description in place. `api`: beginning of the paths whose calls are all alike. */
export function describeProblems<T extends Described>(document: T, api = "/api/v1/"): T {
  for (const [path, operations] of Object.entries(document.paths ?? {}))
    for (const [method, operation] of Object.entries(operations))
      operation.responses = complete(operation.responses ?? {}, method, path.startsWith(api));
  return document;
}

function complete(own: Record<string, Answer>, method: string, isApi: boolean): Record<string, Answer> {
  const all = Object.entries(own).map(([status, answer]): [string, Answer] => [
    status,
    isProblem(answer) ? problemOf(status) : answer,
  ]);
  if (!isApi) return Object.fromEntries(all);
  const missing = Object.keys(ANY_CALL).filter((status) => !(status in own));
  const added = missing.map((status): [string, Answer] => [status, problemOf(status)]);
  const notChanged: [string, Answer][] = method === "get" && "200" in own ? [["304", NOT_CHANGED]] : [];
  return Object.fromEntries([...all, ...added, ...notChanged]);
}

/** Of the schema that routes give for their problems. */
const isProblem = ({ content = {} }: Answer): boolean =>
  Object.values(content).some(({ schema }) => schema?.$ref === PROBLEM.$ref);

const problemOf = (status: string): Answer => ({
  description: ANY_CALL[status] ?? OTHERS[status] ?? "a problem",
  content: { "application/problem+json": { schema: PROBLEM } },
});
