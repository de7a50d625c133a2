/** The addresses on which a component listens, with the collector's defaults. */
import { plainHost } from "./addresses.ts";
import type { ComponentSection } from "./catalog/catalog.ts";
import { settingAt, textsAt } from "./config.ts";
import { rowOf } from "./id.ts";
import { valueAt } from "../value-at.ts";

/** `host` is `*` for all interfaces. `protocol` is empty if the component has only one. */
export type Listener = {
  protocol: string;
  host: string;
  port: string;
  shown: string;
  isUdp: boolean;
  tcpEndpoint: string | undefined;
};

const SHOWN = /^(?:[\w.-]*|\[[\da-f:]+\]|\$\{env:\w+\})(?::(?:\d+|\$\{env:\w+\}))?$/i;

/** `tcpEndpoint` has its variables unresolved. It is set only if the component is certain to bind it with TCP. */
export const listenersOf = (section: ComponentSection, id: string, settings: unknown): Listener[] =>
  Object.entries(rowOf(section, id).listens).flatMap(([setting, socket]) => {
    const path = setting.split(".").slice(0, -1);
    const [server, written] = [valueAt(settings, path), settingAt(settings, setting)];
    // An empty section listens on its default endpoint. An absent one is off.
    if (path.length > 0 && (server === undefined || settingAt(server, "enabled") === false)) return [];
    if (typeof written !== "string" && socket.port === undefined) return [];
    const endpoint = typeof written === "string" ? written : `localhost:${socket.port}`;
    const transport = /^(?:udp|tcp)/.exec(textsAt(server, "transport")[0] ?? socket.transport)?.[0];
    // A variable's value is unknown here, so its default stands for it.
    const text = endpoint.replaceAll(/\$\{env:\w+:-([^{}]*)\}/g, "$1");
    const [, host = text, port = ""] = /^(.*):(\d+|\$\{[^{}]*\})$/.exec(text) ?? [];
    return {
      protocol: (socket.hasBoth ? transport : path.at(-1)) ?? "",
      host: /^(?:|0\.0\.0\.0|\[::\])$/.test(host) ? "*" : plainHost(host),
      port,
      shown: SHOWN.test(text) ? text : "its address",
      isUdp: transport === "udp",
      // A reference may stand for all settings of the server.
      tcpEndpoint: transport === "tcp" && typeof server !== "string" ? endpoint : undefined,
    };
  });

/** Whether every sender that reached `old` reaches `now`. */
export const covers = (now: Listener, old: Listener): boolean =>
  now.protocol === old.protocol && now.port === old.port && (now.host === "*" || now.host === old.host);
