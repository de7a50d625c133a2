/** Wine inside a booted host, which gives it the host's network and ends it with the test. */
import type { Host } from "../../host/support/host.ts";
import { buildWindowsTools } from "../../support/processes/go-peers.ts";
import { debianFiles } from "./debian-files.ts";
import { share } from "./releases.ts";

/** These packages come from Debian 13, because Debian 12's Wine 8 crashes Node.js 24. */
const PACKAGES =
  "wine wine64 libwine libc6 libunwind8 liblzma5 libz-mingw-w64 dash coreutils libgcc-s1 libselinux1 libpcre2-8-0 zlib1g";
/** `C:\` as the host sees it. */
export const DRIVE = "/wine/prefix/drive_c";

const ENTER = `#!/bin/sh
export WINEPREFIX=/prefix WINEDEBUG=-all,err+eventlog WINEPATH='C:\\tools' WINEDLLOVERRIDES='mscoree,mshtml='
exec chroot /wine env -C /prefix/drive_c "$@"
`;
/** Node.js under Wine cannot use a Unix pipe for its standard streams. */
const WINE = `#!/bin/sh
out=$(mktemp)
in-wine /usr/lib/wine/wine64 "$@" </dev/null >$out 2>$out.err
code=$?
cat $out; grep -Eiv 'freetype|^or equal to' $out.err >&2
exit $code
`;

/** Afterward, `wine PROGRAM` runs a Windows program in `C:\`. */
export async function installWine(host: Host): Promise<void> {
  const root = await share(await debianFiles("wine", PACKAGES.split(" ")), "wine");
  const tools = await share(await buildWindowsTools(), "windows-tools");
  await host.write("/usr/local/bin/in-wine", ENTER);
  await host.write("/usr/local/bin/wine", WINE);
  await host.run(`chmod +x /usr/local/bin/{in-wine,wine}
cp -a ${root} /wine
mkdir -p /wine/{dev,proc,sys,tmp,etc} ${DRIVE}/tools
cp /etc/{passwd,hosts,nsswitch.conf} /wine/etc
for name in dev proc sys; do mount --rbind /$name /wine/$name; done
for name in sc schtasks; do cp ${tools} ${DRIVE}/tools/$name.exe; done
in-wine sh /control-libwine/postinst configure
wine wineboot --init`);
  await bootWine(host);
}

/** Kills all Windows processes, and starts the services that are set to start automatically. */
export async function bootWine(host: Host): Promise<void> {
  await host.run(`in-wine /usr/lib/wine/wineserver64 -k || true
in-wine /usr/lib/wine/wineserver64 -w
exec </dev/null >>/wine/services.log 2>&1
in-wine /usr/lib/wine/wineserver64 -p
in-wine /usr/lib/wine/wine64 cmd /c exit`);
}
