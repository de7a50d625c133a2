import { expect, test } from "vitest";
import { ownershipKeys, validateOwnership } from "./ownership.ts";

const A = { name: "a", folders: ["teams/a"], fleets: ["a-*"] };
const B = { name: "b", folders: ["teams/b"], fleets: ["b-*"] };

function problems(b: object, gitPath = ""): string[] {
  const read = ownershipKeys.safeParse({ sharedFolders: ["."], teams: [A, { ...B, ...b }] });
  const found = read.success
    ? validateOwnership(read.data, gitPath).map(({ path }) => path.slice(1))
    : read.error.issues.map(({ path }) => path);
  return found.map((path) => path.slice(0, 3).join("."));
}

test("accepts nested folders, and folders as code owner files spell them", () => {
  expect(
    problems({ folders: ["/teams/a/b/", "./b"], destinations: ["*.x.org:1", "${env:X}", "exporter:file"] }),
  ).toEqual([]);
});

test.each(["pulsar://x.org:6650", "pulsar+ssl://x.org,y.org", "amqps://x.org/logs", "dns:///x.org:4317"])(
  "accepts the exact address %s as a destination",
  (address) => expect(problems({ destinations: [address] })).toEqual([]),
);

test.each([
  [{ name: "a" }, "name"],
  [{ name: "shared" }, "name"],
  [{ folders: ["/teams/a/"] }, "folders"],
  [{ folders: ["teams/*"] }, "folders"],
  [{ folders: ["../b"] }, "folders"],
  [{ fleets: ["a-db"] }, "fleets"],
  [{ fleets: ["*"] }, "fleets"],
  [{ destinations: ["https://x.org"] }, "destinations"],
  [{ destinations: ["pulsar://*.x.org"] }, "destinations"],
  [{ destinations: ["amqp://user:password@x.org"] }, "destinations"],
  [{ warnOnly: ["hosts"] }, "warnOnly"],
])("refuses a team with %j", (b, key) => expect(problems(b)).toEqual([`teams.1.${key}`]));

test("refuses a folder outside gitops.path", () => {
  expect(problems({ folders: ["b"] }, "teams/")).toEqual(["teams.1.folders"]);
});
