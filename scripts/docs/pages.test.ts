/** On every page, commands are accepted by the programs' own parsers, API endpoints exist, and links resolve. */
import { existsSync, globSync, readFileSync } from "node:fs";
import { dirname, join } from "node:path";
import { fileURLToPath } from "node:url";
import { CommanderError, type Command } from "commander";
import { expect, test } from "vitest";
import { loadParsers } from "../../test/support/program-parsers.ts";
import { describeApi } from "../describe-api.ts";
import { anchorsOf, apiCallsOf, commandsOf, isPlaceholder, linksOf, type PageCommand } from "./page-text.ts";

const root = fileURLToPath(new URL("../../", import.meta.url));
const read = (path: string): string => readFileSync(join(root, path), "utf8");
// The changelog is excluded, because it describes past releases.
const pages = globSync(["README.md", "CONTRIBUTING.md", "{docs,deploy,examples,test/ledgers}/**/*.md"], { cwd: root });
const parsers = await loadParsers();
const { paths } = JSON.parse(await describeApi()) as { paths: Record<string, object> };
paths["/api/v1/openapi.json"] = { get: {} }; // the OpenAPI document does not list itself
const { scripts } = JSON.parse(read("package.json")) as { scripts: object };

const LEFT_OUT = ["commander.missingArgument", "commander.optionMissingArgument"];
const everyCommand = (command: Command): Command[] => [command, ...command.commands.flatMap(everyCommand)];

/** Returns the parser's errors for a command, except those caused by a placeholder or by a partial mention in prose. */
function evaluateCommand({ program, args, isWhole }: PageCommand): string[] {
  const parser = parsers.get(program);
  if (parser === undefined) throw new Error(`no parser of ${program}`);
  // Only the arguments before an ellipsis, `[optional]` or `one|other` can be checked.
  const end = args.findIndex((word) => /^(?:…|\.\.\.)$|^\[|\\\|/.test(word));
  const isPart = !isWhole || end !== -1;
  // A missing option is reported first, and would hide what else is wrong.
  const excused = isPart ? everyCommand(parser).flatMap(({ options }) => options.filter((it) => it.mandatory)) : [];
  for (const option of excused) option.makeOptionMandatory(false);
  try {
    parser.parse(end === -1 ? args : args.slice(0, end), { from: "user" });
    return [];
  } catch (error) {
    if (!(error instanceof CommanderError)) throw error;
    const { exitCode, code, message } = error;
    const isOfPlaceholder =
      isPlaceholder(args[0] ?? "") ||
      (code === "commander.invalidArgument" &&
        args.some((word) => isPlaceholder(word) && message.includes(`'${word}'`)));
    const isFine = exitCode === 0 || isOfPlaceholder || (isPart && LEFT_OUT.includes(code));
    return isFine ? [] : [`${program} ${args.join(" ")}: ${message}`];
  } finally {
    for (const option of excused) option.makeOptionMandatory();
  }
}

/** Whether the API has this endpoint. A path without a method may also be a prefix, as in proxy rules. */
function isCall({ method, path }: ReturnType<typeof apiCallsOf>[number]): boolean {
  const said = path.split("/");
  return Object.entries(paths).some(([route, methods]) => {
    const real = route.split("/");
    const fits = said.every((part, i) => part === real[i] || isPlaceholder(part) || real[i]?.startsWith("{") === true);
    return fits && (method === undefined || (method.toLowerCase() in methods && said.length === real.length));
  });
}

function isLink(page: string, { file, anchor }: ReturnType<typeof linksOf>[number]): boolean {
  const target = file === "" ? page : join(dirname(page), file);
  if (!existsSync(join(root, target))) return false;
  return anchor === undefined || !target.endsWith(".md") || anchorsOf(read(target)).includes(anchor);
}

const mistakesOf = (page: string, text: string): string[] => [
  ...commandsOf(text).flatMap(evaluateCommand),
  ...Array.from(text.matchAll(/\bnpm run ([a-z][\w:-]*\w)/g)).flatMap(([all, name = ""]) =>
    name in scripts ? [] : [all],
  ),
  ...apiCallsOf(text).flatMap((call) => (isCall(call) ? [] : [`no call ${call.method ?? ""} ${call.path}`])),
  ...linksOf(text).flatMap((link) => (isLink(page, link) ? [] : [`dead link ${link.file}#${link.anchor ?? ""}`])),
];

test.each(pages.toSorted())("%s has valid commands, API calls and links", (page) => {
  expect(mistakesOf(page, read(page))).toEqual([]);
});

/** These pages say that their commands run in a clone, or in the folder of a local install. */
const IN_A_CLONE = /^README\.md$|^docs\/(?:tutorial|install|guides\/validate|reference\/myrctl)\.md$/;

test("no other page starts our programs with npx, which would download whatever has that name on npm", () => {
  expect(pages.filter((page) => !IN_A_CLONE.test(page) && /\bnpx myr/.test(read(page)))).toEqual([]);
});

/** Generated references and the test ledgers are lookup tables, which may be long. */
const TABLES =
  /^docs\/reference\/(?:access|benchmarks|components|configuration|errors|metrics|myrctl|schema|simulator|updater-configuration)\.md$|^test\/ledgers\//;
const MAX_PAGE_BYTES = 16_384;

test("no hand-written page is over 16 KB: split it by topic", () => {
  const long = pages.filter((page) => !TABLES.test(page) && Buffer.byteLength(read(page)) > MAX_PAGE_BYTES);
  expect(long).toEqual([]);
});

test.each([
  "`myrctl rollouts shew FLEET/N`",
  "`myrctl depots adopt NODE --because x`",
  "`myriarchd after-backup`",
  "`myriarch-depot status --yaml`",
  "`myriarch-sim --hosts many`",
  "```sh\nnpx myrctl resume\n```",
  "```sh\nnpx myrctl depots adopt depot-1\n```",
  "```\ntrue && sudo /usr/bin/myriarch-updater status \\\n  --yaml > out\n```",
  "`npm run nothing`",
  "`DELETE /api/v1/rollouts`",
  "`curl https://fleet.example.com/api/v1/depot`",
  "[a page](docs/none.md)",
  "[a heading](docs/operate/upgrade.md#none)",
])("the page checker finds the mistake in %j", (text) => {
  expect(mistakesOf("README.md", text)).toHaveLength(1);
});

/** Mistakes in the myrctl commands of a source file's messages. A command ends at a quote or a punctuation mark. */
function adviceMistakesOf(source: string): string[] {
  const text = source.replaceAll(/^\s*(?:\/\/|\/?\*).*$/gm, "").replaceAll(/\$\{[^{}`]*\}/g, "$VALUE");
  return Array.from(text.matchAll(/\bmyrctl ([^`"\\;,)\n]+)/g), ([, line = ""]) => line.trim()).flatMap((line) => {
    const isWhole = line.includes("$VALUE");
    // The server, not the parser, asks for this reason.
    if (/\b(?:abort|rollback) \$/.test(line) && !line.includes("--reason")) return [`myrctl ${line}: needs --reason`];
    return evaluateCommand({ program: "myrctl", args: line.split(" "), isWhole });
  });
}

test("the myrctl commands suggested by explain, errors and notifications are valid", () => {
  const sources = globSync("src/{domain,api,store,activities,git}/**/*.ts", { cwd: root })
    .filter((path) => !path.endsWith(".test.ts"))
    .map(read)
    .filter((source) => source.includes("myrctl "));
  expect(sources.length).toBeGreaterThan(5);
  expect(sources.flatMap(adviceMistakesOf)).toEqual([]);
});

test.each([
  "`myrctl rollouts resume|abort ${fleet}/${n}`",
  "`myrctl rollouts ${control} ${fleet}/${n}`",
  "`myrctl rollouts abort ${fleet}/${n}`",
  "`first myrctl agents delete ${uid}, then wait`",
  '"see `myrctl depot status`"',
])("the mistake is found in the advice %j", (source) => {
  expect(adviceMistakesOf(source)).toHaveLength(1);
});
