/**
 * `myrctl diff`: compares the objects, versions and rendered configurations of two revisions. It exits with 0 whether
 * or not they differ.
 */
import type { Command } from "commander";
import type { Context } from "../command.ts";
import { compareRevisions, type Comparison, type FleetChange } from "./compare-revisions.ts";
import { UsageError } from "../usage-error.ts";
import { withValidator, requireValid, type Running } from "./validation.ts";
import { paintPatch } from "../output/patch.ts";
import { addRemoteOptions, openSource, type ReadRevision, type RemoteOptions } from "./revision.ts";
import { visible, type Paint } from "../output/terminal.ts";

const HELP = `
A revision is a branch, tag, commit or an expression such as HEAD~1. Revisions are read from the Git repository
that contains the folder, or from --git URL. If you omit the right side (main..), the folder on disk is used.

Objects are matched by kind and name, so moving one to another file is not a change. Configurations are rendered
for the sample agents of the newer revision. Secrets are masked; a changed secret is still a changed line.

Exit codes: 0 compared, 1 a revision is invalid, 2 could not run.

Examples:
  myrctl diff main..                   Compare the folder on disk with main
  myrctl diff origin/main..HEAD deploy
  myrctl diff v1..v2 --git https://git.example.com/fleet.git --path deploy`;

export function addDiff(program: Command, context: Context): void {
  const command = program
    .command("diff")
    .description("Compare objects, versions and configurations of two revisions")
    .argument("<revisions>", "REV..REV, or REV.. to compare with the folder on disk")
    .argument("[folder]", "Folder in a Git repository (default: the working directory)");
  addRemoteOptions(command, "revisions")
    .addHelpText("after", HELP)
    .action((revisions: string, folder: string | undefined, options: RemoteOptions) =>
      withValidator(context, (running) => runDiff(revisions, folder, options, context, running)),
    );
}

async function runDiff(
  revisions: string,
  folder: string | undefined,
  options: RemoteOptions,
  context: Context,
  running: Running,
): Promise<number> {
  const { left, right } = sidesOf(revisions);
  const source = await openSource(folder, options, running.signal);
  try {
    if (right === "" && source.onDisk === undefined) throw new UsageError("--git requires two revisions: REV..REV");
    const before = await source.at(left);
    const after = right === "" && source.onDisk !== undefined ? await source.onDisk() : await source.at(right);
    const [was, is] = [await requireValid(before, context, running), await requireValid(after, context, running)];
    if (was === undefined || is === undefined) return 1;
    const comparison = compareRevisions(was, is, { before: nameOf(before), after: nameOf(after) });
    context.show(comparison, () => describe(comparison, before, after, context.paint));
    return 0;
  } finally {
    await source.remove();
  }
}

function sidesOf(revisions: string): { left: string; right: string } {
  const [left = "", right, ...more] = revisions.split("..");
  if (right === undefined || more.length > 0 || right.startsWith(".")) {
    throw new UsageError(
      `invalid revision range ${revisions}: use REV..REV, or REV.. to compare with the folder on disk`,
    );
  }
  if (left === "") throw new UsageError("the left revision is missing: use REV..REV");
  return { left, right };
}

const nameOf = ({ label, git }: ReadRevision): string => git?.ref ?? `folder ${label}`;

const titleOf = ({ label, git }: ReadRevision): string => (git === undefined ? `the folder ${label}` : label);

function describe(comparison: Comparison, before: ReadRevision, after: ReadRevision, paint: Paint): string {
  const { added, changed, removed } = comparison.objects;
  const objects = [
    ...added.map((name) => paint("green", `  added    ${name}`)),
    ...changed.map((name) => paint("yellow", `  changed  ${name}`)),
    ...removed.map((name) => paint("red", `  removed  ${name}`)),
  ];
  return [
    paint("bold", `${titleOf(before)} → ${titleOf(after)}`),
    ...(objects.length === 0 ? ["  No objects changed."] : objects),
    ...comparison.fleets.flatMap((fleet) => ["", ...describeFleet(fleet, paint)]),
    ...(comparison.fleets.length === 0 ? ["", "No configurations or versions changed."] : []),
  ].join("\n");
}

function describeFleet({ fleet, what, version, configurations }: FleetChange, paint: Paint): string[] {
  const of = version === undefined ? "" : `${version.before ?? "no version"} → ${version.after ?? "no version"}`;
  const how = {
    added: "added",
    removed: "removed; its agents keep their version and configuration unless another fleet matches",
    changed: "",
  };
  const title = [how[what], of].filter((part) => part !== "").join(", ");
  return [
    paint("bold", `fleet ${fleet}${title === "" ? "" : `: ${title}`}`),
    ...configurations.flatMap(({ samples, patch }) => [
      `sample ${samples.slice(0, MAX_NAMED).map(visible).join(", ")}${samples.length > MAX_NAMED ? ` and ${samples.length - MAX_NAMED} more` : ""}:`,
      paintPatch(patch, paint),
    ]),
  ];
}
const MAX_NAMED = 10;
