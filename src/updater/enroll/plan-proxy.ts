/** Carries the proxy variables of `enroll` over to the updater's service, which does not inherit them. */
import { hasProxy, isProxied, readVariable, type Environment } from "../../net/proxy-settings.ts";
import { parseEnvironment } from "../host/environment.ts";

export type ProxyPlan = {
  /** The proxy variables that the service will have. The server probe uses them too. */
  env: Environment;
  /** The new content of the service's proxy file. Undefined leaves the file unchanged. */
  content: string | undefined;
};

/** `saved` is the proxy file's current content. A missing file is created only if the server is behind the proxy. */
export function planProxy(endpoint: string, own: Environment, saved: string | undefined): ProxyPlan {
  if (!hasProxy(own)) return { env: parseEnvironment(saved ?? ""), content: undefined };
  if (saved === undefined && !isProxied(new URL(endpoint), own)) return { env: {}, content: undefined };
  const lines = (["https_proxy", "http_proxy", "no_proxy"] as const).flatMap((name) => {
    const value = readVariable(own, name)?.value;
    if (value === undefined) return [];
    // Between single quotes, systemd takes every other character literally.
    return [`${name.toUpperCase()}='${value.replaceAll("'", "%27").replace(/[\r\n]+/g, " ")}'\n`];
  });
  const content = lines.join("");
  return { env: parseEnvironment(content), content };
}
