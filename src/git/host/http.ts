/** Calls a Git host's REST API. It follows no redirect, and no error contains the credential. */
import { request } from "undici";
import { refusalOf, type Refusal } from "../../domain/git-host/refusal.ts";
import { headerProblem } from "../../domain/text/secret-text.ts";
import { connectionTrouble } from "../../net/connection-trouble.ts";
import { createDispatcher } from "../../net/dispatcher.ts";
import { readBody } from "../../net/read-body.ts";

export class GitHostError extends Error {
  override readonly name = "GitHostError";
  readonly refusal: Refusal;
  constructor(refusal: Refusal) {
    super(refusal.message);
    this.refusal = refusal;
  }
}

const TIMEOUT_MS = 10_000;
const MAX_BYTES = 1024 * 1024;

/** A call with a body is a POST. */
type Call = { url: string; token: string; body?: object | undefined; now: () => Date };

/** Returns the response's JSON object. Throws `GitHostError`. */
export const callGitHost = async (call: Call): Promise<object> => (await askGitHost(call)).body;

export async function askGitHost(call: Call): Promise<{ body: object; header: (name: string) => string | undefined }> {
  const problem = headerProblem(call.token);
  if (problem !== undefined) throw new GitHostError({ kind: "denied", message: `the credential ${problem}` });
  const { status, headers, text } = await send(call);
  const header = (name: string): string | undefined => [headers[name]].flat()[0];
  if (status >= 300) {
    const body = parseObject(text.replaceAll(call.token, "***"));
    throw new GitHostError(refusalOf({ status, header, body }, { nowMs: call.now().getTime(), parseDate: Date.parse }));
  }
  const body = parseObject(text);
  if (body !== undefined) return { body, header };
  // A sign-in page in front of the host answers 200 too.
  throw new GitHostError({ kind: "denied", message: `HTTP ${status} without a JSON object; check gitops.apiUrl` });
}

async function send({ url, token, body }: Call) {
  // Calls are rare, so no connection is kept.
  const dispatcher = createDispatcher();
  try {
    const response = await request(url, {
      dispatcher,
      signal: AbortSignal.timeout(TIMEOUT_MS),
      headers: {
        accept: "application/json",
        authorization: `Bearer ${token}`,
        "user-agent": "myriarch",
        ...(body && { "content-type": "application/json" }),
      },
      ...(body && { method: "POST", body: JSON.stringify(body) }),
    });
    const text = (await readBody(response.body, MAX_BYTES))?.toString() ?? "";
    return { status: response.statusCode, headers: response.headers, text };
  } catch (error) {
    const message = `cannot reach ${new URL(url).host}: ${connectionTrouble(error, TIMEOUT_MS)}`;
    throw new GitHostError({ kind: "unavailable", message });
  } finally {
    await dispatcher.destroy();
  }
}

function parseObject(text: string): object | undefined {
  try {
    const value: unknown = JSON.parse(text);
    return typeof value === "object" && value !== null ? value : undefined;
  } catch {
    return undefined;
  }
}
