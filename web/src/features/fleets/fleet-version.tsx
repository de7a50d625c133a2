/** The versions that Git allows for a fleet, and the actions that choose one or end the choice. */
import { useQuery } from "@tanstack/react-query";
import { sendChange } from "../../api/api.ts";
import type { Fleet } from "../../api/api-types.ts";
import { number } from "../../format/counts.ts";
import { reasonFlag, reasonOf, textOf, type Action } from "../../ui/action-dialog.tsx";
import { Actions } from "../../ui/actions.tsx";
import { Card } from "../../ui/card.tsx";
import { DataTable, type Column } from "../../ui/data-table.tsx";
import { Fact, Facts } from "../../ui/facts.tsx";
import { AsOf, Read } from "../../ui/read.tsx";
import { Badge } from "../../ui/status.tsx";
import { Since } from "../../ui/time.tsx";
import { Commit } from "../git/commit.tsx";
import { fleetPath } from "./fleet-links.ts";
import { readVersions, type ChoiceChange, type Versions } from "./fleet-queries.ts";
import { activeRollout, sentence } from "./fleet-status.ts";

export function FleetVersion({ fleet }: { fleet: Fleet }) {
  const query = useQuery(readVersions(fleet.name));
  return (
    <Read query={query} what="versions">
      {(versions) => (
        <>
          <Card id="version" title="Version choice" aside={<AsOf query={query} />}>
            <Choice versions={versions} />
            {versions.frame !== null && (
              <Actions
                label={`Version of ${fleet.name}`}
                actions={[chooseAction(fleet, versions), endAction(fleet, versions)]}
                primary={activeRollout(fleet) === null && fleet.held === null ? "choose" : undefined}
              />
            )}
          </Card>
          {versions.items.length > 0 && (
            <Card id="versions" title="Available versions">
              <DataTable
                caption="Available versions"
                columns={COLUMNS}
                rows={versions.items}
                keyOf={(it) => it.version}
              />
              {versions.frame?.range != null && (
                <p className="muted">
                  You can also choose an unlisted version in the range. The server then fetches it.
                </p>
              )}
            </Card>
          )}
        </>
      )}
    </Read>
  );
}

const Choice = ({ versions: { frame, says, chosen, dropped } }: { versions: Versions }) => (
  <Facts>
    <Fact term="Allowed">{frame === null ? sentence(says) : (frame.range ?? frame.list?.join(", "))}</Fact>
    {frame !== null && <Fact term="Default in Git">{frame.default}</Fact>}
    {chosen !== null && (
      <Fact term="Chosen">
        <strong>{chosen.version}</strong> by {chosen.by}, <Since at={chosen.at} />: “{chosen.reason}”. The default was{" "}
        {chosen.defaultThen} at the time.
      </Fact>
    )}
    {dropped !== null && (
      <Fact term="Dropped choice">
        {dropped.version}, chosen by {dropped.by} for {dropped.chosenFor} (“{dropped.reason}”). Commit{" "}
        <Commit commit={dropped.commit} /> dropped it at <Since at={dropped.droppedAt} />: {dropped.because}.
      </Fact>
    )}
  </Facts>
);

function effectOf(fleet: Fleet, version: string): string {
  const active = activeRollout(fleet);
  const start = `Plans a rollout for the hosts that do not run ${version}`;
  return active === null
    ? start
    : `${start}. The active rollout #${active.n} is superseded or finishes first, as its policy specifies`;
}

const resultText = ({ changed, version, woken }: ChoiceChange): string =>
  `The desired version is ${changed ? "now" : "still"} ${version}.${woken ? "" : " Planning starts when Temporal and a worker are available."}`;

function chooseAction(fleet: Fleet, { items, chosen }: Versions): Action {
  const choices = items.filter(({ revoked }) => revoked === null);
  const path = `${fleetPath(fleet.name)}/version`;
  return {
    name: "choose",
    verb: "Choose version",
    title: `Choose the version of ${fleet.name}`,
    effect: effectOf(fleet, "this version"),
    undoHint: "Ending the choice plans a rollout to the default in Git. The plan lists hosts that cannot return to it.",
    fleet: fleet.name,
    call: "PUT /fleets/{name}/version",
    reason: "required",
    fields: (
      <label>
        Version
        <input
          name="version"
          list="versions-known"
          autoComplete="off"
          spellCheck={false}
          defaultValue={chosen?.version ?? choices[0]?.version ?? ""}
        />
        <datalist id="versions-known">
          {choices.map(({ version }) => (
            <option key={version} value={version} />
          ))}
        </datalist>
      </label>
    ),
    command: (form) => `myrctl fleets choose ${fleet.name} ${textOf(form, "version")}${reasonFlag(form)}`,
    send: async (form, key) =>
      resultText(
        await sendChange<ChoiceChange>("PUT", path, { version: textOf(form, "version"), ...reasonOf(form) }, key),
      ),
    invalidates: [["fleets"]],
  };
}

function endAction(fleet: Fleet, { frame, chosen }: Versions): Action {
  const path = `${fleetPath(fleet.name)}/version`;
  return {
    name: "end-choice",
    verb: "End choice",
    title: `End the version choice of ${fleet.name}`,
    effect: effectOf(fleet, `${frame?.default ?? "the version"}, the default in Git`),
    undoHint: "To undo this, choose the version again.",
    fleet: fleet.name,
    call: "DELETE /fleets/{name}/version",
    disabledReason: chosen === null ? "No version has been chosen." : null,
    reason: "required",
    command: (form) => `myrctl fleets unchoose ${fleet.name}${reasonFlag(form)}`,
    send: async (form, key) => resultText(await sendChange<ChoiceChange>("DELETE", path, reasonOf(form), key)),
    invalidates: [["fleets"]],
  };
}

const COLUMNS: readonly Column<Versions["items"][number]>[] = [
  { title: "Version", cell: ({ version }) => <strong>{version}</strong> },
  {
    title: "Status",
    cell: ({ isDefault, isChosen, revoked }) => (
      <span className="break">
        {isChosen && <Badge state="ok" label="Chosen" />} {isDefault && "Default in Git "}
        {revoked === null ? (
          !isChosen && !isDefault && "Allowed"
        ) : (
          <>
            <Badge state="revoked" /> by {revoked.by}, <Since at={revoked.at} />: {revoked.reason}
          </>
        )}
      </span>
    ),
  },
  { title: "Verified archives", cell: ({ platforms }) => platforms.join(", ") || "Fetched when needed" },
  { title: "Hosts", cell: ({ hosts }) => (hosts === 0 ? "–" : number(hosts)), right: true },
];
