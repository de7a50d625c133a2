/** Runs a command line as a user's script would, and captures the parts of the result that a script can depend on. */
import { execFile } from "node:child_process";
import { createHash } from "node:crypto";
import { programPath } from "../../../src/embedded/program.ts";
import { myrctl } from "../../support/myrctl.ts";
import { fixturePath, latestRelease, readJsonFixture } from "./releases.ts";
import { shapeBreaks, shapeOf, type Shape } from "./shape.ts";

/** Words separated by spaces. `$DATA` is the data folder and `$EXAMPLES` contains the recorded examples. */
export type CommandLine = `myr${string}`;
export type Answer = {
  command: CommandLine;
  exitCode: number;
  /** Set if the command printed JSON. */
  shape?: Shape;
  /** Set only for `myrctl render`, whose output is compared byte for byte. */
  output?: string;
};
/** `offline` needs only the unpacked data folder. `online` needs the running installation, and its order matters. */
export type Answers = { offline: Answer[]; online: Answer[] };

/** Only the latest release keeps its answers. */
export const recordedAnswers = (): Answers & { standalone: Answer[] } => ({
  ...(readJsonFixture(latestRelease(), "answers.json.gz") as Answers),
  standalone: readJsonFixture(latestRelease(), "standalone-answers.json.gz") as Answer[],
});

export async function answerTo(
  command: CommandLine,
  release: string,
  dataDir: string,
  connection: NodeJS.ProcessEnv = { MYRIARCH_DATA: dataDir },
): Promise<Answer> {
  const [program = "", ...args] = command
    .split(" ")
    .map((word) => word.replace("$DATA", dataDir).replace("$EXAMPLES", fixturePath(release, "examples")));
  const env = { PATH: process.env["PATH"], ...connection, MYRIARCH_CONFIG: `${dataDir}/myrctl.yaml` };
  const { code, out } = program === "myrctl" ? await myrctl(args, env) : await runProgram(program, args, env);
  const json = jsonIn(out);
  const isRendering = command.startsWith("myrctl render ") && json === undefined;
  return {
    command,
    exitCode: code,
    ...(json !== undefined && { shape: shapeOf(json) }),
    ...(isRendering && { output: out }),
  };
}

/** One line for each difference that breaks a script. A rendering is named by its hash, so each change is a new break. */
export function answerBreaks(recorded: Answer, now: Answer): string[] {
  const hash = createHash("sha256")
    .update(now.output ?? "")
    .digest("hex")
    .slice(0, 12);
  return [
    ...(now.exitCode === recorded.exitCode ? [] : [`exit code: was ${recorded.exitCode}, is ${now.exitCode}`]),
    ...(now.output === recorded.output ? [] : [`rendering: is now ${hash}`]),
    ...(recorded.shape === undefined ? [] : now.shape ? shapeBreaks(recorded.shape, now.shape) : ["no JSON"]),
  ];
}

function runProgram(program: string, args: string[], env: NodeJS.ProcessEnv): Promise<{ code: number; out: string }> {
  const options = { env: { ...env, NODE_COMPILE_CACHE: process.env["NODE_COMPILE_CACHE"] }, timeout: 120_000 };
  return new Promise((resolve, reject) => {
    execFile(process.execPath, [programPath(program), ...args], options, (error, out) => {
      if (error === null) resolve({ code: 0, out });
      else if (typeof error.code === "number") resolve({ code: error.code, out });
      else reject(error);
    });
  });
}

/** Parses the text as one JSON document, or else parses its first line. Returns undefined if neither is JSON. */
function jsonIn(text: string): unknown {
  for (const candidate of [text, text.split("\n")[0] ?? ""]) {
    try {
      return JSON.parse(candidate);
    } catch {
      continue; // not JSON
    }
  }
  return undefined;
}
