/** The server configuration of `myriarchd standalone`: generated values, with the operator's settings on top. */
import { BRAND } from "../brand.ts";

export type Mapping = Readonly<Record<string, unknown>>;
type Env = Readonly<Record<string, string | undefined>>;

/** Paths in the data folder. */
export const layoutOf = (folder: string) =>
  ({
    folder,
    state: `${folder}/standalone.json`,
    settings: `${folder}/settings.yaml`,
    serverConfig: `${folder}/server.yaml`,
    depotConfig: `${folder}/depot.yaml`,
    trustedRoot: `${folder}/trusted_root.json`,
    logs: `${folder}/logs`,
    depot: `${folder}/depot`,
    work: `${folder}/work`,
    reserve: `${folder}/reserve`,
    staging: `${folder}/work/staging`,
    temporal: `${folder}/temporal`,
    /** Exists from the first step of a restore to its last. */
    restoring: `${folder}/restore-incomplete`,
    secrets: `${folder}/secrets`,
    key: `${folder}/secrets/key`,
    webhookSecret: `${folder}/secrets/webhook`,
    depotControlToken: `${folder}/secrets/depot-control`,
    depotReadToken: `${folder}/secrets/depot-read`,
    databaseUrl: `${folder}/secrets/database-url`,
    adminToken: `${folder}/secrets/admin-token`,
    /** `authority` and `tls` each contain a private key and its certificate, so that one write replaces both. */
    authority: `${folder}/secrets/ca-key.pem`,
    tls: `${folder}/secrets/server.pem`,
    enroll: `${folder}/enroll`,
    enrollmentToken: `${folder}/enroll/token`,
    ca: `${folder}/enroll/ca.pem`,
  }) as const;
export type Layout = ReturnType<typeof layoutOf>;

export type Site = {
  git?: string | undefined;
  gitTokenFile?: string | undefined;
  url: string;
  served?: readonly string[] | undefined;
};
export type EmbeddedTemporal = { address: string; uiUpstream: string };
export type Addresses = { metrics: string; depotControl: string; depotRead: string; temporal?: EmbeddedTemporal };
export type External = { database: boolean; temporal: boolean };

const DEPOT = "local";

export const isMapping = (value: unknown): value is Mapping =>
  typeof value === "object" && value !== null && !Array.isArray(value);
const section = (from: Mapping, key: string): Mapping => (isMapping(from[key]) ? from[key] : {});

/** The services that the operator provides. The others are embedded. */
export function externalServices(settings: Mapping, env: Env): External {
  const { url, urlFile } = section(settings, "database");
  return {
    database: [url, urlFile, env["DATABASE_URL"], env["MYRIARCH_DATABASE_URL"], env["MYRIARCH_DATABASE_URL_FILE"]].some(
      Boolean,
    ),
    temporal: [
      section(settings, "temporal")["address"],
      env["TEMPORAL_ADDRESS"],
      env["MYRIARCH_TEMPORAL_ADDRESS"],
    ].some(Boolean),
  };
}

/** The listen address for a public URL: its port on all interfaces, or only on loopback for a loopback URL. */
export function listenAddressOf(publicUrl: string): string {
  const { hostname = "", port = "" } = URL.parse(publicUrl) ?? {};
  const isLoopback = /^(127(\.\d+){3}|\[::1\])$/.test(hostname);
  const all = hostname.startsWith("[") ? "[::]" : "0.0.0.0";
  return `${hostname === "localhost" ? "127.0.0.1" : isLoopback ? hostname : all}:${port || 443}`;
}

/** One address for each URL, the first URL's first. Where a port is open on all interfaces, that covers the rest. */
function listenAddressesOf(urls: readonly string[]): string[] {
  const addresses = urls.map(listenAddressOf);
  const widest = (address: string): string => {
    const port = address.slice(address.lastIndexOf(":"));
    const wider = [`[::]${port}`, ...(address.startsWith("[") ? [] : [`0.0.0.0${port}`])];
    return wider.find((it) => addresses.includes(it)) ?? address;
  };
  return [...new Set(addresses.map(widest))];
}

export const originOf = (url: string): string => URL.parse(url)?.origin ?? url;

export function publicUrlIn(config: Mapping): string | undefined {
  const { publicUrl } = section(config, "server");
  return typeof publicUrl === "string" ? publicUrl : undefined;
}

/** The server's addresses. An operator who sets `listen` or ends TLS elsewhere decides which ports are open. */
function listenerOf(url: string, { served = [] }: Site, { listen: own, tls }: Mapping): Mapping {
  const earlierUrls = served.filter((it) => it !== originOf(url));
  const [listen, ...alsoListen] = listenAddressesOf([url, ...(own === undefined && tls !== null ? earlierUrls : [])]);
  return { listen, ...(alsoListen.length > 0 && { alsoListen }), ...(earlierUrls.length > 0 && { earlierUrls }) };
}

export function serverConfigOf(it: {
  layout: Layout;
  site: Site;
  addresses: Addresses;
  settings: Mapping;
  external: External;
}): Mapping {
  const { layout, site, addresses, settings } = it;
  const url = publicUrlIn(settings) ?? site.url;
  const { nodes } = section(settings, "depots");
  const local = {
    nodeId: DEPOT,
    controlUrl: `http://${addresses.depotControl}`,
    readUrl: `http://${addresses.depotRead}`,
  };
  const hasWebhookSecret = Object.keys(section(settings, "gitops")).some((key) => key.startsWith("webhookSecret"));
  const generated = {
    mode: "production",
    server: {
      ...listenerOf(url, site, section(settings, "server")),
      publicUrl: site.url,
      tls: { certFile: layout.tls, keyFile: layout.tls },
    },
    secrets: { keyFile: layout.key },
    gitops: {
      ...(site.git !== undefined && { url: site.git }),
      cloneDir: `${layout.work}/clone`,
      ...(!hasWebhookSecret && { webhookSecretFile: layout.webhookSecret }),
      ...(site.gitTokenFile !== undefined && { credentials: { tokenFile: site.gitTokenFile } }),
    },
    artifacts: {
      trustedRootFile: layout.trustedRoot,
      stagingDir: layout.staging,
      minCopies: 1,
      // The depot stops right after the server, and the next start resumes the copy.
      drainTimeout: "5s",
    },
    // An operator who disables API tokens expects the identity provider to be the only way to sign in.
    auth: { loginLinks: section(settings, "auth")["apiTokens"] !== false },
    depots: { controlTokenFile: layout.depotControlToken, readTokenFile: layout.depotReadToken, nodes: [local] },
    ...(!it.external.database && { database: { urlFile: layout.databaseUrl } }),
    ...(addresses.temporal !== undefined && {
      temporal: {
        ...addresses.temporal,
        uiUrl: `${url.replace(/\/+$/, "")}${BRAND.temporalUiPath}`,
      },
    }),
    telemetry: { metricsListen: addresses.metrics },
  };
  const merged = merge(generated, settings);
  return Array.isArray(nodes) ? merge(merged, { depots: { nodes: [local, ...(nodes as unknown[])] } }) : merged;
}

export const depotConfigOf = (layout: Layout, addresses: Addresses): Mapping => ({
  nodeId: DEPOT,
  disks: [layout.depot],
  control: { listen: addresses.depotControl, tokenFile: layout.depotControlToken },
  read: { listen: addresses.depotRead, tokenFile: layout.depotReadToken },
});

/** JSON Merge Patch (RFC 7386): mappings merge, null removes a key, and anything else replaces. */
function merge(base: Mapping, patch: Mapping): Mapping {
  const patched = Object.entries(patch).map(([key, value]): [string, unknown] => [
    key,
    isMapping(value) ? merge(section(base, key), value) : value,
  ]);
  return Object.fromEntries(
    Array.from(new Map([...Object.entries(base), ...patched])).filter(([, value]) => value !== null),
  );
}
