import { hostname, machine, platform } from "node:os";
import { expect, it } from "vitest";
import { textAttribute } from "../../protocol/messages.ts";
import { describeUpdater } from "./attributes.ts";
import { parseUpdaterConfig } from "../config.ts";

/** Collector releases use Go's names for architectures and operating systems. */
const GO_ARCH: Record<string, string> = { x86_64: "amd64", aarch64: "arm64", arm64: "arm64" };
const GO_OS: Record<string, string> = { linux: "linux", darwin: "darwin", win32: "windows" };

function own(more = ""): (name: string) => string | undefined {
  const text = `${more}
server: { endpoint: "wss://fleet.example.com/v1/opamp", token: x }
stateDir: /s
installDir: /i
supervisor: { manager: systemd, service: opampsupervisor, storageDir: /p }
`;
  const read = parseUpdaterConfig(text, "updater.yaml");
  if (!read.ok) throw new Error(JSON.stringify(read.issues));
  const { nonIdentifyingAttributes } = describeUpdater(read.settings, {
    version: "1.2.3",
    instanceUid: "uid",
    collectorUid: undefined,
    collectorInstalled: true,
  });
  return (name) => textAttribute(nonIdentifyingAttributes, name);
}

it("OS, architecture and host name are reported as the collector names them [U12]", () => {
  const told = own();
  expect(told("os.type")).toBe(GO_OS[platform()]);
  expect(told("host.arch")).toBe(GO_ARCH[machine()]);
  expect(told("host.name")).toBe(hostname());
});

it("a configured host name is reported instead of the system's", () => {
  expect(own("hostName: WEB-01")("host.name")).toBe("WEB-01");
});

it("reports whether the host allows downgrades", () => {
  const name = "dev.myriarch.updater.allow_downgrade";
  expect([own()(name), own("update: { allowDowngrade: true }")(name)]).toEqual(["false", "true"]);
});

it("container mode reports its install method, and the image's collector if there is one [U16]", () => {
  const settings = (more: string) => {
    const text = `server: { endpoint: "wss://fleet.example.com/v1/opamp", token: x }
stateDir: /s
installDir: /i
supervisor: { manager: process, command: [/opampsupervisor], storageDir: /p }
${more}`;
    const read = parseUpdaterConfig(text, "updater.yaml");
    if (!read.ok) throw new Error(JSON.stringify(read.issues));
    return read.settings;
  };
  const told = (more: string, image?: string) => {
    const { nonIdentifyingAttributes } = describeUpdater(settings(more), {
      version: "1.2.3",
      instanceUid: "uid",
      collectorUid: undefined,
      collectorInstalled: true,
      imageCollectorVersion: image,
    });
    return ["install_method", "image_collector_version"].map((name) =>
      textAttribute(nonIdentifyingAttributes, `dev.myriarch.updater.${name}`),
    );
  };
  expect(told("container: { imageDir: /image }", "0.161.0")).toEqual(["container", "0.161.0"]);
  expect(told("container: {}")).toEqual(["container", undefined]);
  expect(told("")).toEqual(["binary", undefined]);
});
