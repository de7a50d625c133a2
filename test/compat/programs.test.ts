/** A program that was written against a release keeps working. Additions are fine. No server runs here. */
import { afterAll, beforeAll, describe, expect, test } from "vitest";
import { answerTo, comparable, type Answers } from "./support/answers.ts";
import { unpackDataFolder, type Unpacked } from "./support/data-folder.ts";
import { AREAS, readNames, type Names } from "./support/names.ts";
import { openApiBreaks } from "./support/openapi-breaks.ts";
import { readJsonFixture, recordedReleases } from "./support/releases.ts";
import { schemaBreaks } from "./support/schema-breaks.ts";
import { readSchemas, type Schemas } from "./support/schemas.ts";

let names: Names;
let schemas: Schemas;
beforeAll(async () => {
  names = await readNames();
  schemas = await readSchemas();
});

describe.each(recordedReleases())("programs written against %s", (release) => {
  const recordedNames = readJsonFixture(release, "names.json") as Names;
  const recordedSchemas = readJsonFixture(release, "schemas.json.gz") as Schemas;

  test.each(AREAS)("still find every released name in %s", (area) => {
    expect(recordedNames[area]).not.toEqual([]);
    expect(recordedNames[area].filter((name) => !names[area].includes(name))).toEqual([]);
  });

  test("need no new argument or flag", () => {
    const added = Object.entries(recordedNames.required).flatMap(([command, before]) =>
      (names.required[command] ?? []).filter((it) => !before.includes(it)).map((it) => `${command} ${it}`),
    );
    expect(added).toEqual([]);
  });

  test("find every route, parameter and field of the OpenAPI document", () => {
    expect(Object.keys(recordedSchemas.openapi.paths)).not.toEqual([]);
    expect(openApiBreaks(recordedSchemas.openapi, schemas.openapi)).toEqual([]);
  });

  test.each(Object.entries(recordedSchemas.files))("may write every key and value of %s", (name, before) => {
    const after = schemas.files[name] ?? expect.unreachable(`${name} is gone`);
    expect(schemaBreaks(before, after, name, { direction: "input", documents: { before, after } })).toEqual([]);
  });

  describe("get the same exit code, JSON fields and rendered bytes from", () => {
    let folder: Unpacked;
    beforeAll(async () => void (folder = await unpackDataFolder(release)));
    afterAll(() => folder.remove());

    const { offline } = readJsonFixture(release, "answers.json.gz") as Answers;
    test.each(offline.map((answer) => [answer.command, answer] as const))(
      "the command %s",
      async (command, recorded) => {
        const { actual, expected } = comparable(recorded, await answerTo(command, release, folder.path));
        expect(actual).toEqual(expected);
      },
    );
  });
});
