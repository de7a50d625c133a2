/** Text output for a commit's status, and for the result of a control sent with `--commit`. */
import type { Schemas } from "../../client/client.ts";
import { shortId } from "../../domain/commit/commit-state.ts";
import { plural } from "../../domain/plural.ts";
import { plain, sections, table } from "./print.ts";

type Status = Schemas["CommitStatus"];

const headline = ({ commit, message }: Pick<Status, "commit" | "message">): string =>
  plain(`Commit ${shortId(commit)}: ${message}`);
const hidden = (count: number): string =>
  count === 0 ? "" : `Not shown: ${plural(count, "fleet")} that you may not see.`;

export const progressLines = (status: Status): string[] => [
  headline(status),
  ...status.fleets.map(
    ({ fleet, hosts, message }) => `  ${plain(`${fleet} [${hosts.updated}/${hosts.total}] ${message}`)}`,
  ),
];

export const describeCommit = (status: Status): string =>
  sections(
    headline(status),
    table(
      status.fleets,
      [
        ["FLEET", ({ fleet }) => fleet],
        ["STATE", ({ state }) => state],
        ["ROLLOUT", ({ rollout }) => rollout],
        ["UPDATED", ({ hosts }) => `${hosts.updated}/${hosts.total}`],
        ["MESSAGE", ({ message }) => message],
      ],
      "",
    ),
    hidden(status.hiddenFleets),
  );

export const describeCommitControl = (answer: Schemas["CommitControlAnswer"], isDryRun: boolean): string =>
  sections(
    headline(answer),
    table(
      answer.fleets,
      [
        ["FLEET", ({ fleet }) => fleet],
        ["ROLLOUT", ({ rollout }) => rollout],
        ["ACTION", ({ action }) => action],
        ["MESSAGE", ({ message }) => message],
      ],
      "",
    ),
    hidden(answer.hiddenFleets),
    isDryRun ? "Dry run: nothing was changed." : "",
  );

export const describeSiblings = (siblings: Schemas["ControlAnswer"]["siblings"] = []): string =>
  sections(
    ...[...new Set(siblings.map(({ commit }) => commit))].map((commit) => {
      const others = siblings.filter((one) => one.commit === commit);
      const id = plain(commit.slice(0, 12));
      // `unknown` means that the server's query timed out, so it listed every fleet planned in the same poll.
      if (others.some(({ state }) => state === "unknown"))
        return `Commit ${id} may also change ${plain(others.map(({ fleet }) => fleet).join(", "))}. To check, run:\n  myrctl rollback --commit ${id} --dry-run`;
      const names = others.map(({ fleet, state }) => `${fleet} (${state})`);
      return `Commit ${id} also changes ${plain(names.join(", "))}. To roll it back everywhere, run:\n  myrctl rollback --commit ${id} --reason TEXT`;
    }),
  );
