/** A collector that its operator installed by hand, under a unit name and an account of their own. */
import { stringify } from "yaml";
import { collectorConfig } from "./fleet.ts";
import { DOWNLOADS, type Host } from "./host.ts";
import { BACKEND_URL, PUBLIC_URL } from "./network.ts";
import { FIRST } from "./releases.ts";
import { api, until } from "./server.ts";
import { send } from "./traffic.ts";

export const ENROLL = `myriarch-updater enroll --server ${PUBLIC_URL} --token-file token --trusted-root trusted_root.json`;
export const OWN_UNIT = "otel@edge.service";
/** A token with the characters that `systemctl show` escapes. */
export const OWN_TOKEN = 'o w$n "token"';

export const withToken = (token: string): object =>
  collectorConfig(
    {},
    { exporters: { otlp_http: { endpoint: BACKEND_URL, headers: { authorization: `Bearer ${token}` } } } },
  );

export function delivers(host: Host, token: string): Promise<boolean> {
  const before = host.exports.length;
  return until(`${host.name} delivers with the token "${token}"`, () =>
    host.exports.slice(before).some(({ authorization }) => authorization === `Bearer ${token}`),
  );
}

export const giveToken = async (host: Host): Promise<void> =>
  await host.write(
    "/root/token",
    (await api<{ token: string }>("/tokens/enrollment", "POST", { name: host.name })).token,
  );

/**
 * A second collector configuration that reports to our server, as on a watched host. Its token is invalid, so the
 * server lists no host for it.
 */
const WATCH = {
  extensions: {
    opamp: {
      server: {
        ws: {
          endpoint: `${PUBLIC_URL.replace("http", "ws")}/v1/opamp`,
          headers: { Authorization: "Bearer watch-secret" },
          tls: { ca_file: `${DOWNLOADS}/ca.crt` },
        },
      },
    },
  },
  service: { extensions: ["opamp"] },
};

const FILES = {
  "/etc/systemd/system/otel@.service": `[Service]
User=otel
ExecStart=/bin/false
LimitNOFILE=1000
ExecStartPre=/bin/true
StateDirectory=otel-%i
[Install]
WantedBy=multi-user.target
`,
  "/etc/systemd/system/otel@edge.service.d/override.conf": `[Service]
WorkingDirectory=/etc/otel
Environment='OWN_TOKEN=${OWN_TOKEN}'
EnvironmentFile=/etc/otel/*.env
ExecStart=
ExecStart=/usr/local/bin/collector --config "/etc/otel/%i config.yaml" $OTELCOL_OPTIONS
`,
  "/etc/otel/options.env": 'OTELCOL_OPTIONS="--config=file:watch.yaml"\n',
  "/etc/otel/edge config.yaml": stringify(withToken("${env:OWN_TOKEN}")),
  "/etc/otel/watch.yaml": stringify(WATCH),
};

/** Resolves when the unit delivers with `OWN_TOKEN`. Our packages are installed, and the host is not enrolled. */
export async function installOwnUnit(host: Host): Promise<void> {
  for (const [path, text] of Object.entries(FILES)) await host.write(path, text);
  await host.run(`dpkg --install ./*.deb
useradd --system otel
install -m 0755 ${DOWNLOADS}/otelcol-${FIRST} /usr/local/bin/collector
systemctl daemon-reload; systemctl enable --now ${OWN_UNIT}`);
  await send(host, "a line");
  await delivers(host, OWN_TOKEN);
}

/** The unit's files, links and state. */
export const ownUnitState = (host: Host): Promise<string> =>
  host.run(`shopt -s nullglob; paths=$(echo /etc/otel /usr/local/bin/collector /etc/systemd/system/{,*/}otel@*)
find $paths ! -type d -printf '%p %m %u %T@ %l\\n' | sort
find $paths -type f -exec sha256sum {} + | sort
systemctl show -p ActiveState,UnitFileState,DropInPaths ${OWN_UNIT}`);

/** Returns the active and enabled state of each unit, such as `active enabled`. */
export const statesOf = (host: Host, ...units: string[]): Promise<string[]> =>
  Promise.all(units.map((unit) => host.run(`echo $(systemctl is-active ${unit}) $(systemctl is-enabled ${unit})`)));

export const isRevoked = async ({ name }: Host): Promise<boolean[]> =>
  (await api<{ items: { revokedAt: string | null }[] }>(`/host-credentials?host=${name}`)).items.map(
    ({ revokedAt }) => revokedAt !== null,
  );
