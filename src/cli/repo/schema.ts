/** `myrctl schema`: JSON Schema files for editors, generated from the schemas that the validator uses. */
import { mkdir, writeFile } from "node:fs/promises";
import { join } from "node:path";
import { Option, type Command } from "commander";
import { COMBINED_SCHEMA, jsonSchemas, schemaFileOf } from "../../domain/gitops/json-schema.ts";
import { KINDS } from "../../domain/gitops/kinds.ts";
import type { Context } from "../command.ts";
import { withValidator } from "./validation.ts";

const OTHER_FILES = ["sample-agent", "pipeline-test"];

const HELP = `
Editors that use the YAML language server validate and complete a file whose first line names its schema:
  # yaml-language-server: $schema=../.schema/fleet.schema.json
${COMBINED_SCHEMA} covers all kinds. Myriarch ignores folders whose names start with a dot.

Exit codes: 0 written, 2 could not write.

Examples:
  myrctl schema --out .schema
  myrctl schema --kind Fleet > fleet.schema.json`;

export function addSchema(program: Command, context: Context): void {
  program
    .command("schema")
    .description("Print or write JSON Schema files for editors")
    .option(
      "--out <folder>",
      "Write one file per kind and a combined one to this folder (default: print the combined schema)",
    )
    .addOption(new Option("--kind <kind>", "Only this kind").choices([...KINDS, ...OTHER_FILES]))
    .addHelpText("after", HELP)
    .action((options: { out?: string; kind?: string }) => withValidator(context, () => runSchema(options, context)));
}

async function runSchema({ out, kind }: { out?: string; kind?: string }, { io }: Context): Promise<number> {
  const all = jsonSchemas();
  const only = kind === undefined ? undefined : schemaFileOf(kind);
  if (out === undefined) {
    io.out(JSON.stringify(all[only ?? COMBINED_SCHEMA], null, 2));
    return 0;
  }
  const names = only === undefined ? Object.keys(all) : [only];
  await writeSchemas(out, names);
  io.out(`Wrote ${names.map((name) => join(out, name)).join(", ")}`);
  return 0;
}

/** The text of each schema file by its name. */
export const schemaFiles = (): Map<string, string> =>
  new Map(Object.entries(jsonSchemas()).map(([name, schema]) => [name, `${JSON.stringify(schema, null, 2)}\n`]));

async function writeSchemas(folder: string, names: readonly string[]): Promise<void> {
  const texts = schemaFiles();
  await mkdir(folder, { recursive: true });
  for (const name of names) await writeFile(join(folder, name), texts.get(name) ?? "");
}
