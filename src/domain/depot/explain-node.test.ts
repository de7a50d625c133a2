import { expect, test } from "vitest";
import { explainNode, EXECUTION_EVERY_MS, type MissingCopy, type NodeFacts } from "./explain-node.ts";

const COPY: MissingCopy = {
  sha256: "ab",
  names: ["otelcol 0.162.0 linux_amd64"],
  bytes: 100,
  disks: 0,
  elsewhere: 2,
  staged: 0,
  work: null,
};
const facts = (it: Partial<NodeFacts>, copy: Partial<MissingCopy> = {}): NodeFacts => ({
  nodeId: "depot-1",
  state: "active",
  answering: true,
  answeredAtMs: 0,
  unansweredSinceMs: null,
  error: null,
  freeBytes: 1_000,
  lacks: 1,
  missing: [{ ...COPY, ...copy }],
  execution: { running: false, endedAtMs: 1_000 },
  ...it,
});
const away = { answering: false, error: "depot_unreachable: gone", unansweredSinceMs: 5 };

test.each<[string, NodeFacts, RegExp, RegExp, RegExp]>([
  [
    "it has not been sent yet",
    facts({}),
    /^depot-1 is online and is missing 1 artifact$/,
    /^not on this depot$/,
    new RegExp(`by T${1_000 + EXECUTION_EVERY_MS}`),
  ],
  [
    "its transfer is in progress",
    facts({ execution: { running: true, endedAtMs: null } }, { work: { state: "pending", tries: 0, error: null } }),
    /is missing 1/,
    /not on this depot/,
    /transfer is in progress/,
  ],
  [
    "its transfer failed",
    facts({}, { work: { state: "failed", tries: 3, error: "it ended short" } }),
    /is missing 1/,
    /failed after 3 tries: it ended short/,
    /next replication run/,
  ],
  [
    "the depot has too little space",
    facts({ freeBytes: 99 }),
    /is missing 1/,
    /not have enough space/,
    /free up space/,
  ],
  [
    "no other copy exists",
    facts({}, { elsewhere: 0 }),
    /is missing 1/,
    /no reachable depot or server/,
    /downloads it again|upload again/,
  ],
  [
    "only one of two disks has it",
    facts({}, { disks: 1 }),
    /is missing 1/,
    /on only 1 of/,
    /from another of its disks/,
  ],
  [
    "the depot is unreachable",
    facts(away),
    /is unreachable since T5 \(depot_unreachable: gone\)/,
    /not on this depot/,
    /when it is back/,
  ],
  [
    "the depot is draining",
    facts({ state: "draining" }),
    /is draining and is missing 1/,
    /not on this depot/,
    /no action: a draining depot/,
  ],
])("explains a missing copy when %s", (_, node, says, why, next) => {
  const it = explainNode(node, (ms) => `T${ms}`);
  expect(it.says).toMatch(says);
  expect(it.copies[0]?.why).toMatch(why);
  expect(it.copies[0]?.next).toMatch(next);
});

test("explains a node that was never probed, and one that lacks nothing", () => {
  const time = (): string => "";
  expect(explainNode(facts({ answering: false, answeredAtMs: null }), time).says).toMatchInlineSnapshot(
    `"depot-1 has not been contacted yet"`,
  );
  expect(explainNode(facts({ lacks: 0, missing: [] }), time)).toMatchInlineSnapshot(`
    {
      "copies": [],
      "says": "depot-1 is online and has every artifact",
    }
  `);
});
