/** Checks for settings that expose telemetry, credentials or the collector itself. */
import { textsAt } from "../../collector/config.ts";
import { rowOf } from "../../collector/id.ts";
import { isMap, namedValues } from "../../agents/config-compare.ts";
import { certaintyOfHeader } from "../../secrets/names.ts";
import { valueAt } from "../../value-at.ts";
import { hiddenReason } from "../unseen.ts";
import type { Check, Finding } from "./finding.ts";
import { mapsIn } from "./running-config.ts";

const LOOPBACK = /^(?:\w+:\/\/+)?(?:[^/@]*@)?(?:localhost|127(?:\.\d+){3}|\[::1\])(?:[:/]|$)|^unix/i;
/** The part of an address that names the host. */
const HOST = /^(?:\w+:\/\/+)?(?:[^/@]*@)?((?:\$\{[^}]*\}|\[[^\]]*\]|[^:/])*)/;

/** False if the host is hidden, such as `${env:HOST}:4317`. */
const isOnNetwork = (address: unknown): address is string =>
  typeof address === "string" &&
  address !== "" &&
  !LOOPBACK.test(address) &&
  hiddenReason(HOST.exec(address)?.[1]) === undefined;

const detailedDebug: Check = ({ components }) =>
  components.flatMap(({ section, id, settings }): Finding[] => {
    const verbosity = valueAt(settings, ["verbosity"]);
    const isDetailed = typeof verbosity === "string" && verbosity.toLowerCase() === "detailed";
    if (section !== "exporters" || rowOf(section, id).sendsTo !== "log" || !isDetailed) return [];
    return [
      {
        code: "debug_exporter_detailed",
        risk: "high",
        path: `exporters.${id}.verbosity`,
        message: `${id} is in a pipeline and prints telemetry in full, which costs CPU and disk and can expose sensitive data`,
        advice: "Remove the exporter from its pipelines, or set verbosity to basic.",
      },
    ];
  });

const isPlaintext = (client: unknown): boolean => {
  const endpoint = valueAt(client, ["endpoint"]);
  // The scheme https overrides `insecure`.
  if (typeof endpoint === "string" && /^(?:https?|wss?):\/\//.test(endpoint)) return /^(?:http|ws):/.test(endpoint);
  return valueAt(client, ["tls", "insecure"]) === true && typeof endpoint === "string" && !endpoint.startsWith("$");
};

/** Receivers mostly scrape a nearby service with a self-signed certificate, so their risk is lower. */
const unverifiedTls: Check = ({ components }) =>
  components.flatMap(({ section, id, settings }) =>
    mapsIn(settings, [section, id]).flatMap(({ map, path }): Finding[] => {
      if (map["insecure_skip_verify"] !== true) return [];
      const client =
        (path.at(-1) ?? "").startsWith("tls") && path.length > 2 ? valueAt(settings, path.slice(2, -1)) : map;
      const endpoint = valueAt(client, ["endpoint"]);
      if (isPlaintext(client) || (typeof endpoint === "string" && LOOPBACK.test(endpoint))) return [];
      return [
        {
          code: "tls_verification_off",
          risk: section === "receivers" ? "low" : "high",
          path: [...path, "insecure_skip_verify"].join("."),
          message: `${id} accepts any certificate, so another server can pose as its peer`,
          advice: "Remove the setting, and set ca_file if the peer's certificate is not from a public CA.",
        },
      ];
    }),
  );

function sendsCredentials(settings: unknown): boolean {
  const headers = valueAt(settings, ["headers"]);
  const named = Array.isArray(headers) ? namedValues(headers) : headers;
  const authenticator = valueAt(settings, ["auth", "authenticator"]);
  return (
    Object.keys(isMap(named) ? named : {}).some((name) => certaintyOfHeader(name) === "certain") ||
    (typeof authenticator === "string" && rowOf("extensions", authenticator).sendsCredentials === true)
  );
}

/** Plaintext alone is no finding, because a service mesh or a private network often protects it. */
const plaintextCredentials: Check = ({ components }) =>
  components
    .filter(({ section, settings }) => section === "exporters" && isOnNetwork(valueAt(settings, ["endpoint"])))
    .filter(({ settings }) => isPlaintext(settings) && sendsCredentials(settings))
    .map(({ id }) => ({
      code: "credentials_without_tls",
      risk: "high",
      path: `exporters.${id}.endpoint`,
      message: `${id} sends credentials over the network without TLS`,
      advice: "Use an https endpoint, and remove tls.insecure. Keep it if a service mesh encrypts the connection.",
    }));

const openDebugEndpoint: Check = ({ components }) =>
  components.flatMap(({ section, id, settings }): Finding[] => {
    const what = rowOf(section, id).exposes;
    const maps = what === undefined ? [] : mapsIn(settings, [section, id]);
    const listener = maps.find(({ map }) => isOnNetwork(map["endpoint"]));
    const isProtected = maps.some(({ map }) => Boolean(map["auth"]) || Boolean(map["client_ca_file"]));
    if (listener === undefined || isProtected) return [];
    return [
      {
        code: "debug_endpoint_open",
        risk: "high",
        path: [...listener.path, "endpoint"].join("."),
        message: `${id} serves ${what} to the network without authentication`,
        advice: "Listen on localhost, or remove the component.",
      },
    ];
  });

const wildcardOrigin: Check = ({ components }) =>
  components
    .flatMap(({ section, id, settings }) => (section === "receivers" ? mapsIn(settings, [section, id]) : []))
    .filter(({ map, path }) => path.at(-1) === "cors" && textsAt(map, "allowed_origins").includes("*"))
    .map(({ path }) => ({
      code: "cors_wildcard",
      risk: "low",
      path: [...path, "allowed_origins"].join("."),
      message: "browsers reject the origin * for requests with credentials, and any website can send other requests",
      advice: "List the origins of your applications, such as https://*.example.com.",
    }));

export const EXPOSURE_CHECKS = [detailedDebug, unverifiedTls, plaintextCredentials, openDebugEndpoint, wildcardOrigin];
