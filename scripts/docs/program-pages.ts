/** The generated parts of the pages on myrctl, the simulator and the updater. `npm run generate:references` writes them. */
import type { Command } from "commander";
import { SCENARIO_SCHEMAS } from "../../src/sim/scenario.ts";
import { updaterSchema } from "../../src/updater/config.ts";
import { keyRows } from "../generate-configuration.ts";

const SCHEMAS = new Map(Object.entries({ ...SCENARIO_SCHEMAS, "myriarch-updater": updaterSchema }));
const HELP_WIDTH = 110;

/** The `--help` of a command and of every command below it, each under its own heading. */
function helpOf(command: Command, name: string): string {
  let help = "";
  command.configureOutput({
    writeOut: (text) => void (help += text),
    getOutHelpWidth: () => HELP_WIDTH,
    getOutHasColors: () => false,
  });
  command.outputHelp();
  const text = help.replaceAll(/^ {2}(?:-h, --help|help\b).*\n/gm, "").replace(/\nOptions:\n(?=\n|$)/, "");
  const shown = command.createHelp().visibleCommands(command);
  const below = command.commands.filter((it) => shown.includes(it)).map((it) => helpOf(it, `${name} ${it.name()}`));
  return [`### ${name}\n\`\`\`text\n${text.trim()}\n\`\`\`\n`, ...below].join("\n");
}

/** The page with the text between `<!-- help NAME -->` or `<!-- keys NAME -->` and `<!-- end -->` replaced. */
export const withGeneratedParts = (page: string, programs: ReadonlyMap<string, Command>): string =>
  page.replaceAll(/(<!-- (help|keys) ([\w-]+) -->\n).*?<!-- end -->/gs, (_, start: string, kind, name: string) => {
    const [program, schema] = [programs.get(name), SCHEMAS.get(name)];
    if (kind === "help" && program !== undefined) return `${start}${helpOf(program, name)}\n<!-- end -->`;
    if (kind === "keys" && schema !== undefined)
      return `${start}| Key | Default | Meaning |\n|---|---|---|\n${keyRows(name, schema)}\n<!-- end -->`;
    throw new Error(`cannot generate ${start}`);
  });
