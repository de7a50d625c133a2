/** Pause, abort and rollback for every fleet of a commit. Each dialog shows a dry run first. */
import { useQuery } from "@tanstack/react-query";
import type { CommitControl } from "../../../../src/domain/commit/commit-state.ts";
import type { CommitControlAnswer, CommitStatus } from "../../../../src/domain/api-schemas/commit.ts";
import { newIdempotencyKey, sendChange } from "../../api/api.ts";
import { useMe } from "../../app/me.ts";
import { refusalOf } from "../../app/permissions.ts";
import { reasonFlag, reasonOf, type Action } from "../../ui/action-dialog.tsx";
import { Actions } from "../../ui/actions.tsx";
import { Callout } from "../../ui/callout.tsx";
import { Read } from "../../ui/read.tsx";

const CALL = "POST /commits/{commit}/{control}";
const VERBS = {
  pause: "Pause",
  abort: "Abort",
  rollback: "Roll back",
  hold: "Block",
  none: "No action",
  refused: "Not covered",
};
const EFFECTS: readonly (readonly [CommitControl, string])[] = [
  ["pause", "Stops new offers in every fleet that this commit changes"],
  ["abort", "Ends the rollouts of this commit in every fleet. Updated hosts keep the change"],
  ["rollback", "Returns every fleet to its last known good state before this commit"],
];

export function CommitActions({ status: { commit, fleets, state } }: { status: CommitStatus }) {
  const me = useMe();
  const actions = EFFECTS.map(([control, effect]): Action => {
    const path = `/commits/${commit}/${control}`;
    return {
      name: control,
      verb: VERBS[control],
      title: `${VERBS[control]} commit ${commit.slice(0, 7)}`,
      effect,
      undoHint: "To continue later, resume or retry each fleet's rollout.",
      call: CALL,
      fleet: (fleets.find(({ fleet }) => refusalOf(me, CALL, fleet) === null) ?? fleets[0])?.fleet,
      reason: control === "pause" ? "optional" : "required",
      danger: control !== "pause",
      fields: <DryRun path={path} />,
      command: (form) => `myrctl ${control} --commit ${commit}${reasonFlag(form)}`,
      send: async (form, key) => {
        const answer = await sendChange<CommitControlAnswer>("POST", path, reasonOf(form), key);
        const refused = answer.fleets.filter(({ action }) => action === "refused");
        return [answer.message, ...refused.map(({ fleet, message }) => `${fleet}: ${message}.`)].join(" ");
      },
      invalidates: [["commit"]],
    };
  });
  return <Actions label="Commit controls" actions={actions} primary={state === "rolling_out" ? "pause" : undefined} />;
}

function DryRun({ path }: { path: string }) {
  const query = useQuery({
    queryKey: ["commit-dry-run", path],
    queryFn: () => sendChange<CommitControlAnswer>("POST", path, { dryRun: true }, newIdempotencyKey()),
    gcTime: 0,
  });
  return (
    <section aria-label="Preview">
      <Read query={query} what="preview">
        {({ complete, message, fleets }) => (
          <Callout tone={complete ? "idle" : "wait"} title={message}>
            {fleets.map((one) => (
              <p key={one.fleet} className="break">
                <strong>{one.fleet}</strong>: {VERBS[one.action]} ({one.message})
              </p>
            ))}
          </Callout>
        )}
      </Read>
    </section>
  );
}
