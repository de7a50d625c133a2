/** The ledgers (test/ledgers/contract.md, test/ledgers/invariants.md) and the tests agree: a test names the ids it covers in its title. */
import { globSync, readFileSync } from "node:fs";
import { fileURLToPath } from "node:url";
import { describe, expect, test } from "vitest";

type Row = { id: string; status: string; gap: string | undefined };

const root = fileURLToPath(new URL("../../", import.meta.url));
const read = (file: string): string => readFileSync(root + file, "utf8");

function rowsOf(page: string): Row[] {
  const lines = read(page).match(/^\| [A-Z]\d+ .*/gm) ?? [];
  return lines.map((line) => {
    const [id = "", , status = "", gap] = line.slice(2, -2).split(" | ");
    return { id, status, gap };
  });
}

/** The ids that end a title, such as "stores by digest [R9][D1]". */
function idsIn(source: string): string[] {
  const tags = source.match(/ (\[[A-Z]\d+\])+["'`],/g) ?? [];
  return tags.flatMap((tag) => tag.match(/[A-Z]\d+/g) ?? []);
}

const contract = rowsOf("test/ledgers/contract.md");
const invariants = rowsOf("test/ledgers/invariants.md");
const rows = [...contract, ...invariants];
const files = globSync("{src,test,scripts,chaos,web/src}/**/*.test.ts", { cwd: root });
const tagged = new Set(
  files.filter((file) => file !== "scripts/docs/ledgers.test.ts").flatMap((file) => idsIn(read(file))),
);
const tested = new Set(rows.filter(({ status }) => status === "tested").map(({ id }) => id));

test("every row marked as tested has a test with its id", () => {
  expect([...tested].filter((id) => !tagged.has(id))).toEqual([]);
});

test("every id in a test title is a row marked as tested", () => {
  expect([...tagged].filter((id) => !tested.has(id))).toEqual([]);
});

test("no rule of the contract is left open", () => {
  expect(contract.filter(({ status }) => status !== "tested" && status !== "context")).toEqual([]);
});

test("an invariant is tested, or says what is missing", () => {
  const untested = invariants.filter(({ status }) => status !== "tested");
  expect(untested.filter(({ status, gap }) => status !== "open" || gap === "–")).toEqual([]);
});

describe.each([
  ["test/ledgers/contract.md", contract, "RGU"],
  ["test/ledgers/invariants.md", invariants, "DVFHAP"],
])("the ledger %s", (_page, ledger, letters) => {
  test("numbers each group of rows from 1", () => {
    const groups = Map.groupBy(
      ledger.map(({ id }) => id),
      (id) => id.charAt(0),
    );
    expect([...groups.keys()].join("")).toBe(letters);
    for (const [letter, ids] of groups) expect(ids).toEqual(ids.map((_, index) => `${letter}${index + 1}`));
  });
});
