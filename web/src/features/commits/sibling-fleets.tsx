/** Warns that a rollback leaves the same commit in other fleets. */
import type { SiblingFleet } from "../../../../src/domain/api-schemas/commit.ts";
import { plural } from "../../format/counts.ts";
import { Callout } from "../../ui/callout.tsx";
import { CommitStatusLink } from "./commit-link.tsx";

export const SiblingFleets = ({ siblings = [] }: { siblings: readonly SiblingFleet[] | undefined }) =>
  [...new Set(siblings.map(({ commit }) => commit))].map((commit) => {
    const others = siblings.filter((one) => one.commit === commit);
    const fleets = others.map(({ fleet }) => fleet);
    const changes = others.some(({ state }) => state === "unknown") ? "may also change" : "also changes";
    return (
      <Callout
        key={commit}
        tone="wait"
        title={`Commit ${commit.slice(0, 7)} ${changes} ${plural(fleets.length, "other fleet")}`}
      >
        <p className="break">
          This rollback does not cover {fleets.join(", ")}.{" "}
          <CommitStatusLink commit={commit}>Open the controls for all fleets</CommitStatusLink>
        </p>
      </Callout>
    );
  });
