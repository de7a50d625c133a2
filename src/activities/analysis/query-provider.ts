/**
 * Sends an instant query to a provider. Failures are returned, not thrown, and contain no credentials or provider URL.
 */
import { request, type Dispatcher } from "undici";
import type { AnalysisProvider } from "../../domain/config/analysis.ts";
import { describeSecret, type Secret } from "../../domain/config/secret.ts";
import { isFailure } from "../../domain/errors.ts";
import { redactGitText } from "../../domain/gitops/remote-names.ts";
import type { QueryResult } from "../../domain/rollout/analysis/condition.ts";
import { readResponse } from "../../domain/rollout/analysis/prometheus-response.ts";
import { headerProblem } from "../../domain/text/secret-text.ts";
import { createDispatcher } from "../../net/dispatcher.ts";
import { readBody } from "../../net/read-body.ts";
import { connectionTrouble } from "../../net/connection-trouble.ts";

export type QueryProvider = (provider: string, query: string, signal: AbortSignal) => Promise<QueryResult>;
type Files = { secretOf: (secret: Secret) => Promise<string>; readPem: (file: string) => Promise<string> };

const MAX_RESPONSE_BYTES = 8 * 1024 ** 2;

/** A secret or certificate that cannot be used. The message names its source, never its content. */
class UnusableFile extends Error {}

/** Secrets and certificates are read for each query, so they can be rotated without a restart. */
export const createQueryProvider =
  (providers: readonly AnalysisProvider[], files: Files): QueryProvider =>
  async (name, query, signal) => {
    const provider = providers.find((it) => it.name === name);
    if (provider === undefined) return unknownProvider(name);
    const result = await send(provider, query, files, signal).catch((error: unknown) => ({
      problem:
        error instanceof UnusableFile || isFailure(error)
          ? `cannot be used: ${error.message}`
          : `is unreachable: ${connectionTrouble(error, provider.timeoutMs)}`,
    }));
    return "problem" in result ? { problem: `provider ${name} ${result.problem}` } : result;
  };

export const unknownProvider = (name: string): QueryResult => ({
  problem: `provider ${name} is not in the server's analysis.providers`,
});

async function send(
  provider: AnalysisProvider,
  query: string,
  files: Files,
  signal: AbortSignal,
): Promise<QueryResult> {
  const { headers, secrets } = await authorize(provider, files);
  const dispatcher = await dispatcherOf(provider, files);
  const timeout = AbortSignal.timeout(provider.timeoutMs);
  try {
    // POST, because the hosts of a large wave do not fit into a URL.
    const response = await request(`${provider.url}/api/v1/query`, {
      method: "POST",
      headers: { ...provider.headers, ...headers, "content-type": "application/x-www-form-urlencoded" },
      body: new URLSearchParams({ query }).toString(),
      signal: AbortSignal.any([signal, timeout]),
      dispatcher,
    });
    const body = await readBody(response.body, MAX_RESPONSE_BYTES);
    if (body === undefined) return { problem: "returned more than 8 MiB; aggregate the query's result" };
    const result = readResponse(response.statusCode, body.toString("utf8"));
    return "problem" in result ? { problem: redact(result.problem, secrets) } : result;
  } catch (error) {
    throw timeout.aborted ? timeout.reason : error;
  } finally {
    await dispatcher.destroy();
  }
}

/** A gateway may echo our credentials, and Prometheus quotes the URLs of its own remote stores. */
function redact(text: string, secrets: readonly string[]): string {
  const hidden = secrets.reduce((rest, secret) => rest.replaceAll(secret, "***"), text);
  return redactGitText(hidden.slice(0, 2_000), []);
}

async function authorize(
  { token, login }: AnalysisProvider,
  { secretOf }: Files,
): Promise<{ headers: Record<string, string>; secrets: string[] }> {
  if (token !== undefined) {
    const value = await secretOf(token);
    const problem = headerProblem(value);
    if (problem !== undefined) throw new UnusableFile(`${describeSecret(token)} ${problem}`);
    return { headers: { authorization: `Bearer ${value}` }, secrets: [value] };
  }
  if (login === undefined) return { headers: {}, secrets: [] };
  const password = await secretOf(login.password);
  const encoded = Buffer.from(`${login.username}:${password}`).toString("base64");
  return { headers: { authorization: `Basic ${encoded}` }, secrets: [encoded, password] };
}

async function dispatcherOf(
  { tls: { caFile, certFile, keyFile } }: AnalysisProvider,
  files: Files,
): Promise<Dispatcher> {
  const [ca, cert, key] = await Promise.all([caFile, certFile, keyFile].map((file) => readIfSet(file, files)));
  return createDispatcher({ tls: { ...(ca && { ca }), ...(cert && key && { cert, key }) } });
}

const readIfSet = async (file: string | undefined, { readPem }: Files): Promise<string | undefined> =>
  file === undefined
    ? undefined
    : readPem(file).catch(() => {
        throw new UnusableFile(`${file} cannot be read`);
      });
