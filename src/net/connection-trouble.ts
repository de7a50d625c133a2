import { proxyErrorIn } from "./proxy-error.ts";

/** Describes a failed connection. Uses the error's code, because its message may contain the full address. */
export function connectionTrouble(error: unknown, timeoutMs: number): string {
  if (error instanceof Error && error.name === "TimeoutError") return `no response within ${timeoutMs / 1_000} s`;
  const fromProxy = proxyErrorIn(error);
  if (fromProxy !== undefined) return fromProxy.message;
  for (let it: unknown = error; it instanceof Error; it = it.cause) {
    const { code } = it as { code?: unknown };
    if (typeof code === "string" && /^[A-Z][A-Z0-9_]{2,60}$/.test(code)) return code;
  }
  return "the connection failed";
}
