/** Lists processes with `ps`, for systems without /proc, such as macOS. */
import { execFileSync } from "node:child_process";
import { existsSync } from "node:fs";

export type PsProcess = { pid: number; parent: number; started: string; args: string[] };

const ROW = /^\s*(\d+)\s+(\d+)\s+([^Z\s]\S*)\s+(\w+\s+\w+\s+\d+\s+[\d:]+\s+\d+)\s+(.*)$/;
/** Dates follow the locale. Without UTF-8, `ps` would escape the other characters of a path. */
const LOCALE = { LANG: "C", LC_CTYPE: process.platform === "darwin" ? "en_US.UTF-8" : "C.UTF-8" };
const MAX_WORDS_IN_PATH = 8;

/** One process or all, without zombies. */
export function listByPs(only?: number): PsProcess[] {
  const selection = only === undefined ? ["-A"] : ["-p", String(only)];
  let text: string;
  try {
    text = execFileSync("ps", [...selection, "-ww", "-o", "pid=,ppid=,state=,lstart=,command="], {
      encoding: "utf8",
      env: { PATH: "/bin:/usr/bin", ...LOCALE },
      maxBuffer: 64 * 1024 ** 2,
    });
  } catch (error) {
    if (only !== undefined && (error as { status?: number }).status === 1) return []; // no such process
    throw error;
  }
  return text.split("\n").flatMap((line) => {
    const [, pid, parent, , started, command = ""] = ROW.exec(line) ?? [];
    return started === undefined
      ? []
      : { pid: Number(pid), parent: Number(parent), started, args: splitCommand(command) };
  });
}

/** `ps` joins the arguments with spaces. Words stay together if they are the absolute path of an existing file. */
function splitCommand(command: string): string[] {
  const words = command.split(" ");
  const args: string[] = [];
  const pathOf = (count: number): string =>
    words
      .slice(0, count)
      .join(" ")
      .replace(/^--[\w-]+=/, "");
  while (words.length > 0) {
    let count = pathOf(1).startsWith("/") ? Math.min(MAX_WORDS_IN_PATH, words.length) : 1;
    while (count > 1 && !existsSync(pathOf(count))) count -= 1;
    args.push(words.splice(0, count).join(" "));
  }
  return args;
}
