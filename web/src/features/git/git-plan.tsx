/** A plan preview: the fleets that a revision would change, and the rollouts and version choices that it would end. */
import { Link } from "react-router";
import { hiddenTexts, unplannedText } from "../../../../src/client/risk-text.ts";
import { number, plural } from "../../format/counts.ts";
import { Callout } from "../../ui/callout.tsx";
import { Card } from "../../ui/card.tsx";
import { DataTable, type Column } from "../../ui/data-table.tsx";
import { fleetPath } from "../fleets/fleet-links.ts";
import { nameOf, pathOf } from "../rollouts/rollout-name.ts";
import { Commit } from "./commit.tsx";
import { Estimate, FleetPlanCard } from "./fleet-plan.tsx";
import { issueCounts } from "./git-text.ts";
import { IssueList } from "./issue-list.tsx";
import { PlanRisks } from "./plan-risks.tsx";
import { isUnaffected, offerable, outcomeLabel, planSummary, type FleetPlan } from "./plan-text.ts";
import type { Plan } from "./reads-git.ts";

export function GitPlan({ plan }: { plan: Plan }) {
  const { valid, commit, issues, fleets, unassigned, withheld = [] } = plan;
  const affected = fleets.filter((it) => !isUnaffected(it));
  const unaffected = fleets.length - affected.length;
  return (
    <>
      <Callout
        tone={valid && withheld.length === 0 ? "ok" : "fail"}
        title={planSummary(plan) + unplannedText(plan)}
        actions={commit !== null && <Commit commit={commit} />}
      >
        {!valid && <p>The applied commit would stay.</p>}
        {[...withheld.map(({ message }) => `With this revision, ${message}.`), ...hiddenTexts(plan)].map((text) => (
          <p key={text} className="break">
            {text}
          </p>
        ))}
        {affected.length > 0 && <p>Times assume immediate approvals, no freezes, no offline hosts and no failures.</p>}
        {unassigned > 0 && <p>{plural(unassigned, "collector")} would be in no fleet and stay unchanged.</p>}
      </Callout>
      <PlanRisks plan={plan} />
      {issues.length > 0 && (
        <Card title="Issues" aside={issueCounts(issues)} flush>
          <IssueList commit={commit} issues={issues} />
        </Card>
      )}
      {affected.length > 0 && (
        <Card title="Affected fleets" aside={unaffected > 0 && `${plural(unaffected, "other fleet")} unchanged`}>
          <DataTable caption="Affected fleets" columns={COLUMNS} rows={affected} keyOf={({ fleet }) => fleet} />
        </Card>
      )}
      <Removals plan={plan} />
      {affected.map((fleet) => (
        <FleetPlanCard key={fleet.fleet} plan={fleet} />
      ))}
    </>
  );
}

const count = (value: number): string => (value === 0 ? "–" : number(value));
const FleetLink = ({ name }: { name: string }) => <Link to={fleetPath(name)}>{name}</Link>;

const COLUMNS: readonly Column<FleetPlan>[] = [
  { title: "Fleet", cell: ({ fleet }) => <FleetLink name={fleet} /> },
  {
    title: "Version",
    cell: (it) => it.version ?? (it.imageVersionHosts === undefined ? "Not managed" : "Set by the image"),
  },
  { title: "Outcome", cell: outcomeLabel },
  { title: "Hosts", cell: (it) => count(offerable(it)), right: true },
  { title: "Cannot be updated", cell: ({ refused }) => count(refused), right: true },
  { title: "Waves", cell: ({ waves }) => count(waves.filter(({ size }) => size > 0).length), right: true },
  { title: "Start", cell: ({ startsAt }) => <Estimate at={startsAt} /> },
  {
    title: "Estimated end",
    cell: ({ endsAt, stoppedBy }) => (stoppedBy === undefined ? <Estimate at={endsAt} /> : "It will be stopped"),
  },
];

function Removals({ plan: { cancelled, dropped } }: { plan: Plan }) {
  if (cancelled.length + dropped.length === 0) return null;
  return (
    <Callout tone="wait" title="This revision would also end">
      <ul>
        {cancelled.map(({ fleet, n }) => (
          <li key={`${fleet}/${n}`}>
            Rollout <Link to={pathOf({ fleet, n })}>{nameOf({ fleet, n, kind: n === 0 ? "catch_up" : "change" })}</Link>
            , because its fleet is removed
          </li>
        ))}
        {dropped.map(({ fleet, version, by, reason, because }) => (
          <li key={fleet}>
            The choice of {version} for <FleetLink name={fleet} /> by {by} (“{reason}”): {because}
          </li>
        ))}
      </ul>
    </Callout>
  );
}
