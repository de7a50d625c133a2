/** Runs a command line as a user's script would, and captures the parts of the result that a script can depend on. */
import { execFile } from "node:child_process";
import { programPath } from "../../../src/embedded/program.ts";
import { myrctl } from "../../support/myrctl.ts";
import { fixturePath } from "./releases.ts";
import { shapeBreaks, shapeOf, type Shape } from "./shape.ts";

export type Answer = {
  /** Words separated by spaces. `$DATA` is the data folder and `$EXAMPLES` contains the recorded examples. */
  command: string;
  exitCode: number;
  /** Set if the command printed JSON. */
  shape?: Shape;
  /** Set only for `myrctl render`, whose output must stay byte-identical across releases. */
  output?: string;
};
/** `offline` needs only the unpacked data folder. `online` needs the running installation, and its order matters. */
export type Answers = { offline: Answer[]; online: Answer[] };

export async function answerTo(
  command: string,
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

/** Returns two values for `toEqual`. They are equal if the current result is compatible with the recorded one. */
export function comparable(recorded: Answer, now: Answer): { actual: object; expected: object } {
  const breaks = recorded.shape === undefined ? [] : now.shape ? shapeBreaks(recorded.shape, now.shape) : ["no JSON"];
  return {
    actual: { exitCode: now.exitCode, output: now.output, breaks },
    expected: { exitCode: recorded.exitCode, output: recorded.output, breaks: [] },
  };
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
