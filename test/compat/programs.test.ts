/** A program that was written against the latest release keeps working, apart from intended breaks. No server runs. */
import { readFileSync } from "node:fs";
import { afterAll, beforeAll, describe, expect, test } from "vitest";
import { INTENDED_BREAKS } from "./intended-breaks.ts";
import { answerTo, recordedAnswers } from "./support/answers.ts";
import { unpackDataFolder, type Unpacked } from "./support/data-folder.ts";
import { expectOnlyIntended, expectSameAnswer } from "./support/expect-intended.ts";
import { unchecked, unexplained } from "./support/intended.ts";
import { AREAS, readNames, type Names } from "./support/names.ts";
import { openApiBreaks } from "./support/openapi-breaks.ts";
import { latestRelease, readJsonFixture } from "./support/releases.ts";
import { schemaBreaks } from "./support/schema-breaks.ts";
import { readSchemas, type Schemas } from "./support/schemas.ts";

const release = latestRelease();
const answers = recordedAnswers();

describe("the intended breaks", () => {
  test("are explained in the changelog's Unreleased section", () => {
    const changelog = readFileSync(new URL("../../CHANGELOG.md", import.meta.url), "utf8");
    expect(unexplained(INTENDED_BREAKS, changelog)).toEqual([]);
  });

  test("belong to checks that run", () => {
    const commands = Object.values(answers).flatMap((list) => list.map(({ command }) => command));
    expect(unchecked(INTENDED_BREAKS, [...AREAS, "required", "openapi", "files", ...commands])).toEqual([]);
  });
});

describe(`programs written against ${release}`, () => {
  const recordedNames = readJsonFixture(release, "names.json") as Names;
  const recordedSchemas = readJsonFixture(release, "schemas.json.gz") as Schemas;
  let names: Names;
  let schemas: Schemas;
  beforeAll(async () => {
    names = await readNames();
    schemas = await readSchemas();
  });

  test.each(AREAS)("still find every released name in %s", (area) => {
    expect(recordedNames[area]).not.toEqual([]);
    const gone = recordedNames[area].filter((name) => !names[area].includes(name));
    expectOnlyIntended(area, gone);
  });

  test("need no new argument or flag", () => {
    const added = Object.entries(recordedNames.required).flatMap(([command, before]) =>
      (names.required[command] ?? []).filter((it) => !before.includes(it)).map((it) => `${command} ${it}`),
    );
    expectOnlyIntended("required", added);
  });

  test("find every route, parameter and field of the OpenAPI document", () => {
    expect(Object.keys(recordedSchemas.openapi.paths)).not.toEqual([]);
    expectOnlyIntended("openapi", openApiBreaks(recordedSchemas.openapi, schemas.openapi));
  });

  test("may write every key and value of the configuration files and Git objects", () => {
    expect(Object.keys(recordedSchemas.files)).not.toEqual([]);
    const breaks = Object.entries(recordedSchemas.files).flatMap(([name, before]) => {
      const after = schemas.files[name];
      if (after === undefined) return [`${name}: is gone`];
      return schemaBreaks(before, after, name, { direction: "input", documents: { before, after } });
    });
    expectOnlyIntended("files", breaks);
  });

  describe("get the same exit code, JSON fields and rendered bytes from", () => {
    let folder: Unpacked;
    beforeAll(async () => void (folder = await unpackDataFolder(release)));
    afterAll(() => folder.remove());

    test.each(answers.offline.map((answer) => [answer.command, answer] as const))(
      "the command %s",
      async (command, recorded) => expectSameAnswer(recorded, await answerTo(command, release, folder.path)),
    );
  });
});
