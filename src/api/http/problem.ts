/** Turns every API error into RFC 9457 `application/problem+json` with its stable code. */
import { capitalize } from "../../domain/plural.ts";
import { randomUUID } from "node:crypto";
import { STATUS_CODES } from "node:http";
import type { Socket } from "node:net";
import type { FastifyError, FastifyInstance, FastifyReply, FastifyRequest } from "fastify";
import { hasZodFastifySchemaValidationErrors, isResponseSerializationError } from "fastify-type-provider-zod";
import { failure, isFailure, type ErrorCode, type Failure } from "../../domain/errors.ts";
import type { Problem } from "../../domain/api-schemas/problem.ts";
import { databaseFault } from "../../store/database-fault.ts";

/** Makes the server answer unknown routes and every thrown error as a problem. Only 5xx are logged as errors. */
export function answerProblems(app: FastifyInstance): void {
  app.decorateRequest("failedWith", null);
  app.setErrorHandler((error: FastifyError, request, reply) => {
    const known = toFailure(error, app.initialConfig.bodyLimit ?? 0);
    if (known.status >= 500 && known.code !== "control_unanswered")
      request.log.error({ err: error, code: known.code }, "request failed");
    return sendProblem(reply, request, known, validationIssues(error));
  });
  app.setNotFoundHandler((request, reply) =>
    sendProblem(reply, request, failure("not_found", { what: `${request.method} ${pathOf(request)}` })),
  );
}

/**
 * Rejects headers that are too large, malformed or too slow. No reply object exists yet, so this writes to the socket
 * and closes it.
 */
export function answerBrokenRequest(this: unknown, error: NodeJS.ErrnoException, socket: Socket): void {
  if (error.code === "ECONNRESET" || socket.destroyed) return;
  const known =
    error.code === "HPE_HEADER_OVERFLOW"
      ? failure("headers_too_large", undefined)
      : error.code === "ERR_HTTP_REQUEST_TIMEOUT"
        ? failure("message_too_slow", undefined)
        : failure("malformed_request", undefined);
  if (socket.writable) {
    const body = JSON.stringify({
      type: `urn:myriarch:error:${known.code}`,
      title: titleOf(known.code),
      status: known.status,
      code: known.code,
      detail: known.message,
      instance: "",
      requestId: randomUUID(),
    } satisfies Problem);
    const head = [
      `HTTP/1.1 ${known.status} ${STATUS_CODES[known.status] ?? ""}`,
      `Content-Length: ${Buffer.byteLength(body)}`,
      "Content-Type: application/problem+json",
      "Connection: close",
    ];
    socket.write(`${head.join("\r\n")}\r\n\r\n${body}`);
  }
  socket.destroySoon();
}

/** Rejects a malformed URL. No hook has run for such a request. */
export function answerUnroutable(error: Error, request: FastifyRequest, reply: FastifyReply): void {
  void reply.header("x-request-id", request.id);
  void sendProblem(reply, request, failure("invalid_request", { message: "the URL is malformed" }, error));
}

declare module "fastify" {
  interface FastifyRequest {
    /** The error code of the response, if the request failed. */
    failedWith: ErrorCode | null;
  }
}

/** Sends a failure as a problem response, with a `Retry-After` header if its detail has `retryAfterS`. */
function sendProblem(
  reply: FastifyReply,
  request: FastifyRequest,
  error: Failure,
  issues?: Problem["issues"],
): FastifyReply {
  const detail = error.detail as { retryAfterS?: number } | undefined;
  if (detail?.retryAfterS !== undefined) reply.header("retry-after", detail.retryAfterS);
  request.failedWith = error.code;
  if (error.status === 401) reply.header("www-authenticate", 'Bearer realm="myriarch"');
  return reply
    .code(error.status)
    .type("application/problem+json")
    .serializer((body: unknown) => JSON.stringify(body))
    .send(problemOf(error, request, issues));
}

export const problemOf = (error: Failure, request: FastifyRequest, issues?: Problem["issues"]): Problem => ({
  type: `urn:myriarch:error:${error.code}`,
  title: titleOf(error.code),
  status: error.status,
  code: error.code,
  detail: request.keptStop === undefined ? error.message : describeKept(error, request.keptStop.isAnnounced),
  instance: pathOf(request),
  requestId: request.id,
  ...(issues !== undefined && { issues }),
  ...(request.keptStop && { keptStop: request.keptStop }),
  ...(error.code === "forbidden" && { missing: (error as Failure<"forbidden">).detail.missing }),
});

const describeKept = ({ code }: Failure, isAnnounced: boolean): string =>
  `the database ${code === "database_full" ? "is full" : "is unavailable or cannot write"}, and has not confirmed this stop. This API process repeats it until it is stored or refused, and no update starts meanwhile. ${
    isAnnounced ? "" : "If other replicas still reach the database, they continue, so send the stop to one of them. "
  }Check the result when the database works again, because a wrong token or name is refused only then`;

/** Titles for the codes that do not read well as words. */
const TITLES: Partial<Record<ErrorCode, string>> = {
  internal: "Internal server error",
  cross_origin: "Cross-origin request rejected",
  sign_in_not_configured: "Sign-in not configured",
  sign_in_unknown: "Sign-in expired or invalid",
  sign_in_refused: "Sign-in failed",
  sign_in_no_role: "No role assigned",
  sign_in_claim_omitted: "Groups not received",
  sign_in_name_refused: "User name not accepted",
  control_conflict: "Action not possible",
  control_unanswered: "Control timed out",
  command_unanswered: "Command timed out",
  attempt_in_flight: "Update in progress",
  release_needed: "Release in use",
  download_refused: "Download token rejected",
  downloads_busy: "Too many downloads",
  no_staging_here: "Replica cannot accept uploads",
  upload_no_room: "Not enough space",
  upload_offset: "Wrong upload offset",
  upload_cut: "Upload interrupted",
  upload_refused: "Upload rejected",
  upload_busy: "Upload already in progress",
  upload_unfinished: "Upload incomplete",
};
/** By default, `reason_required` → `Reason required`. */
const titleOf = (code: ErrorCode): string => TITLES[code] ?? capitalize(code).replaceAll("_", " ");
/** The URL without its query string, which may contain a login link or a token. */
const pathOf = (request: FastifyRequest): string => request.url.split("?")[0] ?? "/";

/** Converts any error to a catalog failure. `maxBytes` is the body limit, for the error message. */
export function toFailure(error: FastifyError, maxBytes: number): Failure {
  if (isFailure(error)) return error;
  if (hasZodFastifySchemaValidationErrors(error))
    return failure("invalid_request", {
      message: `the ${error.validationContext ?? "request"} does not match the schema`,
    });
  if (isResponseSerializationError(error)) return failure("internal", undefined, error);
  const fault = databaseFault(error);
  if (fault !== undefined) return failure(`database_${fault}`, undefined, error);
  if (error.statusCode === 413) return failure("payload_too_large", { maxBytes });
  if (error.statusCode === 415) return failure("unsupported_media_type", { want: "application/json" });
  if (error.statusCode === 429) return failure("rate_limited", { retryAfterS: 60 });
  if (error.statusCode === 404) return failure("not_found", { what: "this" });
  if (error.statusCode === 400) return failure("invalid_request", { message: error.message });
  return failure("internal", undefined, error);
}

const validationIssues = (error: FastifyError): Problem["issues"] =>
  hasZodFastifySchemaValidationErrors(error)
    ? error.validation.map((it) => ({
        path: it.instancePath.replace(/^\//, "").replaceAll("/", "."),
        message: it.message ?? "",
      }))
    : undefined;
