/** Hosts whose collector and updater report arbitrary values that OpAMP allows, also in their answers to offers. */
import { once } from "node:events";
import fc from "fast-check";
import { WebSocket } from "ws";
import { SUPERVISOR_VERSION_ATTRIBUTE } from "../../../src/domain/agents/host-programs.ts";
import { BRAND, STEPS, UPDATER_CAPABILITIES } from "../../../src/domain/brand.ts";
import { OUTCOMES } from "../../../src/domain/updater/attempt.ts";
import { decodeServerToAgent, encodeAgentToServer } from "../../../src/protocol/codec.ts";
import type * as opamp from "../../../src/protocol/messages.ts";
import { uidFromBytes } from "../../../src/protocol/uid.ts";

type Arbitrary<T> = fc.Arbitrary<T>;
/** Three of four values are the usual one, so that hosts get far enough for their odd values to matter. */
const mostly = <T>(usual: T, other: Arbitrary<T>): Arbitrary<T> =>
  fc.oneof({ arbitrary: fc.constant(usual), weight: 3 }, other);
const mapOf = <T>(key: Arbitrary<string>, value: Arbitrary<T>): Arbitrary<Map<string, T>> =>
  fc.array(fc.tuple(key, value), { maxLength: 3 }).map((entries) => new Map(entries));
const record = <T>(shape: { [K in keyof T]: Arbitrary<T[K]> }): Arbitrary<T> =>
  fc.record(shape, { noNullPrototype: true }) as Arbitrary<T>;

const ODD_TEXTS = [
  ["", " ", "\0", "a\0b", "\ud800", "\u001b[31m", "\n", "'\"\\", "{a,b}", "%_", "NULL", "\u202e", "İ"],
  ["__proto__", "constructor", "toString", "{{ x }}", "${env:X}", "*a", "- : #", "true", "1e999", "-1"],
  // A length limit splits these inside a surrogate pair.
  ["😀".repeat(3_000), `a${"😀".repeat(3_000)}`, "\u0001".repeat(3_000)],
].flat();
const text = fc.oneof(fc.constantFrom(...ODD_TEXTS), fc.string({ unit: "binary" }));
const ODD_VERSIONS = [
  ["dev", "latest", "v", "vv1.0.0", "1", "0.162", "0.161.0.1", "01.2.3", " 0.161.0", "0.161.0-dev+a"],
  ["99999999999999999999.0.0", "9007199254740991.0.0", `1.0.0-${"a".repeat(249)}`],
].flat();
const version = fc.oneof(fc.constantFrom(...ODD_VERSIONS), text);
const uint64 = fc.oneof(fc.constantFrom(0n, 2n ** 53n, 2n ** 63n, 2n ** 64n - 1n), fc.bigInt(0n, 2n ** 64n - 1n));
const double = fc.oneof(fc.constantFrom(Number.NaN, Infinity, -Infinity, 1e300, 1e-300, -1), fc.double());
const count = fc.oneof(fc.constantFrom(0, 2 ** 31, Number.MAX_SAFE_INTEGER), fc.nat(1_000));
const enumValue = fc.oneof({ arbitrary: fc.nat(4), weight: 3 }, fc.integer());
const bytes = fc.oneof(fc.uint8Array({ maxLength: 40 }), fc.constant(new Uint8Array(5_000)));
const uid = fc
  .uint8Array({ minLength: 16, maxLength: 16 })
  .map((it) => uidFromBytes(it) ?? "ffffffff-ffff-ffff-ffff-ffffffffffff");

const anyValue = fc.letrec<{ value: opamp.AnyValue }>((tie) => ({
  value: fc.oneof(
    { maxDepth: 3 },
    text,
    fc.boolean(),
    fc.constant(null),
    fc.bigInt(-(2n ** 63n), 2n ** 63n - 1n),
    double,
    bytes,
    fc.array(tie("value"), { maxLength: 3 }),
    mapOf(text, tie("value")),
  ),
})).value;
const KNOWN_KEYS = [
  ...Object.values(BRAND.attributes).filter((key) => key !== BRAND.attributes.collectorUid),
  SUPERVISOR_VERSION_ATTRIBUTE,
  "os.type",
  "host.arch",
  "zone",
];
const attributes = mapOf(fc.oneof(fc.constantFrom(...KNOWN_KEYS), text), fc.oneof(anyValue, version));

const healthOf = (
  status: Arbitrary<string>,
  children: Arbitrary<Map<string, opamp.ComponentHealth>> = fc.constant(new Map()),
): Arbitrary<opamp.ComponentHealth> =>
  record({
    healthy: fc.boolean(),
    startTimeUnixNano: uint64,
    lastError: text,
    status,
    statusTimeUnixNano: uint64,
    componentHealthMap: children,
  });
const component = fc.oneof(
  text,
  text.map((name) => `pipeline:${name}`),
);
const leaves = mapOf(component, healthOf(text));
const collectorHealth = healthOf(text, mapOf(component, healthOf(text, leaves)));
const named = (shape: Record<string, Arbitrary<opamp.ComponentHealth>>) =>
  record(shape).map((it) => new Map(Object.entries(it)));
const attemptOf = (offered: Arbitrary<string>) =>
  healthOf(
    fc.constantFrom(...STEPS, ...OUTCOMES),
    named({
      [BRAND.versionChild]: healthOf(offered),
      [BRAND.fromChild]: healthOf(version),
      [`${BRAND.stepPrefix}downloading`]: healthOf(fc.constantFrom("running", "done", "failed")),
    }),
  );
const restarts = healthOf(text, named({ [BRAND.restartsChild]: healthOf(fc.oneof(count.map(String), text)) }));

const packageStatus = record<opamp.PackageStatus>({
  name: text,
  agentHasVersion: version,
  agentHasHash: bytes,
  serverOfferedVersion: version,
  serverOfferedHash: bytes,
  status: enumValue,
  errorMessage: fc.oneof(text, fc.constantFrom("not before +275760-01-01", "not before -000001-01-01")),
  downloadDetails: record({ downloadPercent: double, downloadBytesPerSecond: double }),
});
const configStatus = record({ lastRemoteConfigHash: bytes, status: enumValue, errorMessage: text });
const YAMLS = ["a: &a [*a]", 'receivers: {"\\0": "\\ud800"}', "service: 1", "__proto__: {a: .nan}", "? [a]\n: 1"];
const effectiveConfig = mapOf(
  text,
  record({ body: fc.oneof(fc.constantFrom(...YAMLS), text).map((it) => Buffer.from(it)), contentType: text }),
).map((configMap) => ({ configMap }));
const details = (below: Arbitrary<Map<string, opamp.ComponentDetails>>) =>
  mapOf(fc.oneof(fc.constant("receivers"), text), record({ metadata: attributes, subComponentMap: below }));

const flowRows = (counts: number) =>
  fc.array(fc.tuple(mostly("otlp", text), fc.constant("traces"), ...Array.from({ length: counts }, () => count)), {
    maxLength: 1,
  });
const flowReport = record({
  run: fc.constant("run"),
  uptimeMs: mostly(1e12, count),
  windowMs: mostly(100, count),
  memoryBytes: count,
  restarts: count,
  receivers: flowRows(2),
  processors: flowRows(2),
  exporters: flowRows(5),
});
const names = fc.array(
  text.map((it) => it.slice(0, 999)),
  { maxLength: 2 },
);
const references = record({ variables: names, afterReload: names, readableFiles: names, missingFiles: names });
const custom = (capability: string, type: string, body: Arbitrary<unknown>): Arbitrary<opamp.CustomMessage> =>
  body.map((it) => ({ capability, type, data: Buffer.from(JSON.stringify(it)) }));
const customMessages = fc.tuple(
  custom(BRAND.dataFlow.capability, BRAND.dataFlow.reportType, flowReport),
  custom(BRAND.diagnosticsCapability, "references", references),
  record({ capability: text, type: text, data: bytes }),
);

/** `fleet`: the label that most hosts have. `offered`: the version that their fleet offers. */
export const oddHost = (fleet: string, offered: string) =>
  record({
    uids: fc.tuple(fc.noBias(uid), fc.noBias(uid)),
    label: mostly<opamp.AnyValue>(fleet, anyValue),
    hostName: text,
    serviceName: mostly("otelcol-contrib", text),
    version: fc.oneof(fc.constant("0.160.0"), version),
    updaterVersion: version,
    capabilities: mostly(0x7807n, uint64),
    sequenceNum: fc.oneof(fc.constant(0n), uint64),
    attributes: fc.tuple(attributes, attributes),
    collectorHealth: fc.tuple(collectorHealth, collectorHealth),
    updaterHealth: healthOf(
      text,
      named({ [BRAND.updateComponent]: attemptOf(mostly(offered, version)), [BRAND.collectorComponent]: restarts }),
    ),
    packageStatus,
    configStatus,
    configAnswer: mostly(1, enumValue),
    effectiveConfig,
    availableComponents: record({
      components: mostly(new Map(), details(details(fc.constant(new Map())))),
      hash: bytes,
    }),
    customMessages,
  });
export type OddHost = ReturnType<typeof oddHost> extends Arbitrary<infer T> ? T : never;

type Report = Partial<Omit<opamp.AgentToServer, "instanceUid" | "sequenceNum">>;
export type RawAgent = { send: (report: Report) => void; close: () => Promise<void> };
type RawOptions = {
  endpoint: string;
  token: string;
  uid: string;
  capabilities: bigint;
  sequenceNum?: bigint;
  answer?: (message: opamp.ServerToAgent) => Report | undefined;
};

/** Sends exactly what it is given, unlike the real client. */
export async function connectRaw({
  endpoint,
  token,
  uid: instanceUid,
  answer,
  ...first
}: RawOptions): Promise<RawAgent> {
  const socket = new WebSocket(endpoint, { headers: { Authorization: `Bearer ${token}` } });
  await once(socket, "open");
  const closed = once(socket, "close");
  let sequenceNum = first.sequenceNum ?? 0n;
  const send = (report: Report): void => {
    socket.send(
      encodeAgentToServer({ instanceUid, sequenceNum, capabilities: first.capabilities, flags: 0n, ...report }),
    );
    sequenceNum = BigInt.asUintN(64, sequenceNum + 1n);
  };
  socket.on("message", (frame: Buffer) => {
    const report = answer?.(decodeServerToAgent(frame));
    if (report !== undefined && socket.readyState === WebSocket.OPEN) send(report);
  });
  return {
    send,
    close: async () => {
      socket.close();
      await closed;
    },
  };
}

export type ConnectedHost = { reportAgain: () => void; close: () => Promise<unknown> };

/**
 * Connects a collector and its updater. Custom messages are sent later, by `reportAgain`, because the server ignores
 * them until the updater is linked to its collector.
 */
export async function connectHost(to: { endpoint: string; token: string }, host: OddHost): Promise<ConnectedHost> {
  const { uids, effectiveConfig: effective, sequenceNum } = host;
  const describe = (name: string, reported: string, more: opamp.Attributes): opamp.AgentDescription => ({
    identifyingAttributes: new Map([
      ["service.name", name],
      ["service.version", reported],
    ]),
    nonIdentifyingAttributes: new Map([
      ["host.name", host.hostName],
      ["os.type", "linux"],
      ["host.arch", "amd64"],
      ["test", host.label],
      ...more,
    ]),
  });
  const packages = (serverProvidedAllPackagesHash: Uint8Array): Report => ({
    health: host.updaterHealth,
    packageStatuses: {
      packages: new Map([[BRAND.packageName, host.packageStatus]]),
      serverProvidedAllPackagesHash,
      errorMessage: host.packageStatus.name,
    },
  });
  const collector = await connectRaw({
    ...to,
    uid: uids[0],
    capabilities: host.capabilities,
    sequenceNum,
    answer: ({ remoteConfig }) =>
      remoteConfig && {
        remoteConfigStatus: {
          ...host.configStatus,
          lastRemoteConfigHash: remoteConfig.configHash,
          status: host.configAnswer,
        },
        effectiveConfig: effective,
      },
  });
  const updater = await connectRaw({
    ...to,
    uid: uids[1],
    capabilities: BigInt(UPDATER_CAPABILITIES),
    sequenceNum,
    answer: ({ packagesAvailable }) => packagesAvailable && packages(packagesAvailable.allPackagesHash),
  });
  collector.send({
    agentDescription: describe(host.serviceName, host.version, host.attributes[0]),
    health: host.collectorHealth[0],
    remoteConfigStatus: host.configStatus,
    effectiveConfig: effective,
    availableComponents: host.availableComponents,
  });
  const own: opamp.Attributes = new Map([
    [BRAND.attributes.features, `${BRAND.features.dataFlow},${BRAND.features.diagnostics}`],
    ...host.attributes[1],
    [BRAND.attributes.collectorUid, uids[0]],
  ]);
  updater.send({ agentDescription: describe(BRAND.updaterServiceName, host.updaterVersion, own) });
  return {
    reportAgain: () => {
      collector.send({ health: host.collectorHealth[1] });
      for (const customMessage of host.customMessages) updater.send({ customMessage });
      updater.send(packages(host.packageStatus.agentHasHash));
    },
    close: () => Promise.all([collector.close(), updater.close()]),
  };
}
