/**
 * Debian packages around the real binaries that behave like those of opentelemetry-collector-releases: the same paths,
 * account, unit settings, conffiles and effects of the maintainer scripts.
 */
import { execFile } from "node:child_process";
import { chmod, copyFile, mkdir, rm, writeFile } from "node:fs/promises";
import { dirname, join } from "node:path";
import { promisify } from "node:util";
import { MACHINE } from "../../../scripts/packaging/deb-contents.ts";
import { cached } from "../../support/cache.ts";

type Package = {
  name: string;
  /** The variable of the environment file that contains the command line. */
  optionsVariable: string;
  unit: { more?: string; service?: string };
  /** Further conffiles in /etc/NAME. */
  conffiles: Record<string, string>;
};

/** The supervisor package ships no config.yaml, so its unit is enabled but does not start. */
export const SUPERVISOR_PACKAGE: Package = {
  name: "opampsupervisor",
  optionsVariable: "OPAMP_OPTIONS",
  unit: {
    more: "AssertPathExists=/etc/opampsupervisor/config.yaml",
    service: ["Configuration", "State", "Logs"].map((kind) => `${kind}Directory=opampsupervisor`).join("\n"),
  },
  conffiles: { "config.example.yaml": "server:\n  endpoint: ws://127.0.0.1:4320/v1/opamp\n" },
};

/** Upstream's default configuration has more receivers than our collector; this is the part that it can run. */
export const COLLECTOR_PACKAGE: Package = {
  name: "otelcol-contrib",
  optionsVariable: "OTELCOL_OPTIONS",
  unit: {},
  conffiles: {
    "config.yaml": `\
extensions:
  health_check:
receivers:
  otlp:
    protocols:
      grpc: {endpoint: "0.0.0.0:4317"}
      http: {endpoint: "0.0.0.0:4318"}
processors:
  batch:
exporters:
  debug: {verbosity: detailed}
service:
  extensions: [health_check]
  pipelines:
    traces: {receivers: [otlp], processors: [batch], exporters: [debug]}
    metrics: {receivers: [otlp], processors: [batch], exporters: [debug]}
    logs: {receivers: [otlp], processors: [batch], exporters: [debug]}
`,
  },
};

/** Builds the package, or takes it from the cache. `fileName` is what upstream calls its download. */
export async function buildUpstreamPackage(
  of: Package,
  version: string,
  binary: string,
): Promise<{ fileName: string; path: string }> {
  const files = filesOf(of, version);
  const path = await cached(`${of.name}-${version}-deb`, [files, binary], async (deb) => {
    const tree = `${deb}.tree`;
    await rm(tree, { recursive: true, force: true });
    await mkdir(join(tree, "usr/bin"), { recursive: true });
    await copyFile(binary, join(tree, "usr/bin", of.name));
    for (const [name, text] of Object.entries(files)) {
      await mkdir(dirname(join(tree, name)), { recursive: true });
      await writeFile(join(tree, name), text);
      if (text.startsWith("#!")) await chmod(join(tree, name), 0o755);
    }
    await promisify(execFile)("chmod", ["-R", "u=rwX,go=rX", tree]);
    await promisify(execFile)("dpkg-deb", ["--root-owner-group", "-Znone", "--build", tree, deb]);
    await rm(tree, { recursive: true });
  });
  return { fileName: `${of.name}_${version}_linux_${MACHINE?.debian}.deb`, path };
}

function filesOf({ name, optionsVariable, unit, conffiles }: Package, version: string): Record<string, string> {
  const settings = { [`${name}.conf`]: `${optionsVariable}="--config=/etc/${name}/config.yaml"\n`, ...conffiles };
  const etc = Object.entries(settings).map(([file, text]) => [`etc/${name}/${file}`, text] as const);
  return {
    ...Object.fromEntries(etc),
    [`lib/systemd/system/${name}.service`]: `\
[Unit]
Description=${name}
After=network.target
${unit.more ?? ""}

[Service]
Type=simple
User=${name}
Group=${name}
EnvironmentFile=/etc/${name}/${name}.conf
ExecStart=/usr/bin/${name} $${optionsVariable}
ExecReload=/bin/kill -HUP $MAINPID
Restart=on-failure
KillMode=mixed
${unit.service ?? ""}

[Install]
WantedBy=multi-user.target
`,
    "DEBIAN/control": `\
Package: ${name}
Version: ${version}
Architecture: ${MACHINE?.debian}
Maintainer: Myriarch tests <root@localhost>
Description: test stand-in for the upstream package
`,
    "DEBIAN/conffiles": etc.map(([path]) => `/${path}\n`).join(""),
    "DEBIAN/preinst": `#!/bin/sh\nid ${name} >/dev/null 2>&1 || useradd -r -U -M -s /sbin/nologin ${name}\n`,
    // Like upstream's, postinst and prerm also run on upgrades, and only their last command sets the exit code.
    "DEBIAN/postinst": `\
#!/bin/sh
systemctl daemon-reload
systemctl enable ${name}.service
[ ! -f /etc/${name}/config.yaml ] || systemctl restart ${name}.service
`,
    "DEBIAN/prerm": `#!/bin/sh\nsystemctl stop ${name}.service\nsystemctl disable ${name}.service\n`,
  };
}
