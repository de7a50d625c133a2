import { expect, test } from "vitest";
import { hiddenPathProblem, sandboxLines, settingsLeftBehind } from "./sandbox.ts";
import { serviceAssignments, serviceSettings } from "./systemd-text.ts";

const NEEDED = { programs: ["/opt/otelcol"], read: ["/etc/opampsupervisor"], written: ["/var/lib/opampsupervisor"] };
const having = (properties: Record<string, string>) => (name: string) => properties[name] ?? "";
const linesOf = (text: string, properties: Record<string, string> = {}): string[] =>
  sandboxLines({ name: "my-otel@a-b\\x2dc.service", property: having(properties) }, serviceAssignments(text), NEEDED);

test("every restriction is copied in order, and only hooks and process settings are left behind", () => {
  const text = `[Unit]\nAfter=x\n[Service]\nExecStart=/c \\\n  Nice=1\n#CPUQuota=1\nUser=a\nGroup=a\nMemoryMax=1G
LimitNOFILE = 9\nExecStartPre=/p\nWatchdogSec=5\nExecStop=/s\nProtectFuture=yes\n# /drop-in\n[Service]\nMemoryMax=\nExecStop=\n`;
  expect(linesOf(text)).toEqual(["MemoryMax=1G", "LimitNOFILE=9", "ProtectFuture=yes", "MemoryMax="]);
  expect(settingsLeftBehind(serviceSettings(text))).toEqual(["ExecStartPre", "WatchdogSec"]);
});

test("specifiers keep the old unit's name", () =>
  expect(linesOf("[Service]\nReadWritePaths=%S/%p/%j %f /%I /%i %%i\nCPUQuota=50%")).toEqual([
    "ReadWritePaths=%S/my-otel/otel /a/b-c /a/b-c /a-b\\x2dc %%i",
    "CPUQuota=50%",
  ]));

test("a sandbox is opened only where it would stop the supervisor", () => {
  expect(linesOf("", { ProtectSystem: "full" })).toEqual([]);
  expect(linesOf("", { ProtectSystem: "strict", NoExecPaths: "/" })).toEqual([
    "ReadWritePaths=-/var/lib/opampsupervisor",
    "ExecPaths=-/opt/otelcol",
    "BindReadOnlyPaths=-/opt/otelcol",
  ]);
});

test.each([
  [{ InaccessiblePaths: "-/opt/otel /home" }, undefined],
  [{ InaccessiblePaths: "/home -/opt/" }, "/opt/otelcol"],
  [{ TemporaryFileSystem: "/var:ro", BindReadOnlyPaths: "/var/lib:/var/lib:rbind" }, "/var/lib/opampsupervisor"],
  [{ TemporaryFileSystem: "/var:ro", BindPaths: "-/var/lib:/var/lib:rbind" }, undefined],
])("%j hides %s", (properties, path) =>
  expect(hiddenPathProblem(having(properties), NEEDED)?.match(/hides ([^,]+)/)?.[1]).toBe(path),
);
