/** A fetch that trusts a private CA in addition to the system's CAs. */
import { getCACertificates } from "node:tls";
import { Agent, fetch } from "undici";
import { trustSystemCertificates } from "../verify/system-ca.ts";

/** The client options for one server. Loading the system's CAs takes time, so it happens only for https. */
export function fetchFor(server: string, ca: string | undefined): { fetch?: typeof globalThis.fetch } {
  if (server.startsWith("https:")) trustSystemCertificates();
  return ca === undefined ? {} : { fetch: trustingFetch(ca) };
}

/** `ca`: certificates in PEM. Connections end with the process. */
function trustingFetch(ca: string): typeof globalThis.fetch {
  const dispatcher = new Agent({ connect: { ca: [...getCACertificates("default"), ca] } });
  return async (input, init) => {
    if (!(input instanceof Request)) throw new TypeError("the client sends requests");
    const { method, redirect, signal } = input;
    const body = method === "GET" || method === "HEAD" ? null : new Uint8Array(await input.arrayBuffer());
    const headers = Object.fromEntries(input.headers);
    const answer = await fetch(input.url, {
      method,
      headers,
      body,
      redirect,
      signal: init?.signal ?? signal,
      dispatcher,
    });
    return answer;
  };
}
