/** Extracts the commands, API calls and links from a Markdown page. */

export const PROGRAMS = ["myrctl", "myriarchd", "myriarch-depot", "myriarch-updater", "myriarch-sim"] as const;
export type ProgramName = (typeof PROGRAMS)[number];
/** `isWhole`: the command is in a code block. Prose may name a command without its arguments. */
export type PageCommand = { program: ProgramName; args: string[]; isWhole: boolean };

const FENCE = /```(\w*)\n(.*?)```/gs;
const SHELLS = ["", "sh", "bash", "shell", "console"];
const PIECES = /(?:\$\([^)]*\)|\$\{[^}]*\}|<[\w-]+>|"[^"]*"|'[^']*'|\\\||[^\s"'|;&<>()])+|[|;&()]+|[<>]/g;
/** Words that may precede a program. After any other, such as `systemctl`, its name is just an argument. */
const STARTER = /^(?:\$|npx|node|sudo|exec|env|do|then|until|if|\w+=.*)$/;

const proseOf = (page: string): string => page.replaceAll(FENCE, "");

/** Every invocation of one of our programs, first from shell blocks and then from inline code. */
export function commandsOf(page: string): PageCommand[] {
  const lines = Array.from(page.matchAll(FENCE))
    .filter(([, language = ""]) => SHELLS.includes(language))
    .flatMap(([, , text = ""]) => text.replaceAll("\\\n", " ").split("\n"));
  const spans = Array.from(proseOf(page).matchAll(/`([^`\n]+)`/g), ([, text = ""]) => text);
  return [...lines.flatMap((line) => callsIn(line, true)), ...spans.flatMap((span) => callsIn(span, false))];
}

function callsIn(line: string, isWhole: boolean): PageCommand[] {
  const bare = line
    .replace(/(?:^|\s)#\s.*/, "")
    .replace(/\bsudo -u \S+/, "sudo")
    .replaceAll(/\s\d>/g, " >");
  const commands: string[][] = [[]];
  for (const [piece] of bare.matchAll(PIECES)) {
    if (/^[|;&()]+$/.test(piece)) commands.push([]);
    else if (/^[<>]$/.test(piece)) commands.push([piece]);
    else commands.at(-1)?.push(piece.replaceAll(/["']/g, ""));
  }
  return commands.flatMap((words) => {
    const [path = "", ...args] = words.slice(words.findIndex((word) => !STARTER.test(word)));
    const program = PROGRAMS.find((name) => name === path.replace(/^.*\//, "").replace(/\.(?:ts|mjs|exe)$/, ""));
    return program === undefined || args.length === 0 ? [] : [{ program, args, isWhole }];
  });
}

/** Whether a word is a placeholder for the reader to replace: `FLEET/N`, `$NAME`, `<id>`, `{uid}`, `:fleet`, `…`. */
export const isPlaceholder = (word: string): boolean => /^[A-Z][A-Z_/=:.-]*$|^:|[$<{…*]/.test(word);

/** The API paths on a page, each with the HTTP method that precedes it, if any. */
export const apiCallsOf = (page: string): { method: string | undefined; path: string }[] =>
  Array.from(
    page.matchAll(/(?:\b(GET|POST|PUT|PATCH|DELETE) )?(\/api\/v1\/[\w/{}<>$….*:-]*[\w}>…*])/g),
    ([, method, path = ""]) => ({ method, path }),
  );

/** Links and pictures inside the repository; `file` is empty for the page itself. */
export const linksOf = (page: string): { file: string; anchor: string | undefined }[] =>
  Array.from(
    proseOf(page)
      .replaceAll(/`[^`\n]*`/g, "")
      .matchAll(/\]\((?![a-z]+:)([^)#\s]*)(?:#([^)\s]*))?\)/g),
    ([, file = "", anchor]) => ({ file, anchor }),
  );

/** The anchors that GitHub and GitLab generate for a page's headings. */
export const anchorsOf = (page: string): string[] =>
  Array.from(proseOf(page).matchAll(/^#+ (.+)$/gm), ([, title = ""]) =>
    title
      .toLowerCase()
      .replaceAll(/[^\w -]/g, "")
      .replaceAll(" ", "-"),
  );
