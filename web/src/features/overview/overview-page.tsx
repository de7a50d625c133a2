/** What needs a person, what runs, the fleets, Git, hosts. */
import { useQuery } from "@tanstack/react-query";
import { Link } from "react-router";
import type { Fleets, RolloutSummary } from "../../api/api-types.ts";
import { failures, number, plural } from "../../format/counts.ts";
import { nameOf, needsOf, overviewSentence, pathOf, remarksOf, type Need } from "./needs.ts";
import { DataTable, type Column } from "../../ui/data-table.tsx";
import { FleetTable } from "../fleets/fleet-table.tsx";
import { GitView } from "../git/git-view.tsx";
import { Hosts } from "./hosts.tsx";
import { PageHead } from "../../ui/page-head.tsx";
import { AsOf, Read } from "../../ui/read.tsx";
import { Section } from "../../ui/section.tsx";
import { Badge, StatusIcon } from "../../ui/status.tsx";
import { Since, Until } from "../../ui/time.tsx";
import { readFleets, readGit } from "../../api/reads.ts";
import { readOverview } from "../rollouts/reads-rollout.ts";
import { statusOf } from "../../format/status.ts";
import css from "./overview-page.module.css";

export function Overview() {
  const overview = useQuery(readOverview);
  const fleets = useQuery(readFleets);
  const git = useQuery(readGit);
  const { data } = overview;
  const count = data?.needsTotal ?? 0;
  return (
    <>
      <div>
        <PageHead name="Overview" tab={count === 0 ? "Overview" : `(${count}) Overview`} />
        {data !== undefined && <p className={css.sentence}>{overviewSentence(data)}</p>}
      </div>
      <Section id="needs" title="Needs a person" aside={<AsOf query={overview} />} plain>
        <Read query={overview} what="overview">
          {({ needs, needsTotal }) => <Needs needs={needsOf(needs)} total={needsTotal} />}
        </Read>
      </Section>
      <Section id="running" title="Running" aside={<AsOf query={overview} />}>
        {data !== undefined && <Running rows={data.active} total={data.activeTotal} />}
      </Section>
      <Section
        id="fleets"
        title={`Fleets${data === undefined ? "" : ` ${number(data.fleets)}`}`}
        aside={<AsOf query={fleets} />}
      >
        <Read query={fleets} what="fleets">
          {(all) => (
            <>
              <FleetTable fleets={all} />
              <Remarks fleets={all} />
            </>
          )}
        </Read>
      </Section>
      {data !== undefined && data.notices > 0 && (
        <p>
          <Link to="/notices">{plural(data.notices, "open notice")}</Link>
        </p>
      )}
      <Section id="git" title="Git" aside={<AsOf query={git} />}>
        <Read query={git} what="state of Git">
          {(state) => <GitView git={state} />}
        </Read>
      </Section>
      <Hosts />
    </>
  );
}

function Needs({ needs, total }: { needs: Need[]; total: number }) {
  if (needs.length === 0) return <p className="none">Nothing needs a person.</p>;
  return (
    <>
      <NeedList needs={needs} />
      {total > needs.length && (
        <p className="none">
          These are the first {needs.length} of {number(total)}, the worst.
        </p>
      )}
    </>
  );
}

/** Hosts of fleets that stay as they are until somebody does something: fewer people wait for them. */
function Remarks({ fleets }: { fleets: Fleets }) {
  const remarks = fleets.items.flatMap(remarksOf);
  return remarks.length === 0 ? null : <NeedList needs={remarks} />;
}

const NeedList = ({ needs }: { needs: Need[] }) => (
  <ul className={css.needs}>
    {needs.map(({ key, state, name, to, what, todo, at }) => (
      <li key={key} className={css.need} data-tone={statusOf(state).tone}>
        <span className={css.mark}>
          <StatusIcon shape={statusOf(state).shape} />
          <span className="visually-hidden">{state}</span>
        </span>
        <strong>
          <Link to={to}>{name}</Link>
        </strong>
        <span className={css.what}>
          {what} <span className="muted">To do: {todo}.</span>
        </span>
        <span className={css.since}>{at !== null && <Since at={at} />}</span>
      </li>
    ))}
  </ul>
);

const COLUMNS: readonly Column<RolloutSummary>[] = [
  { title: "Rollout", cell: (it) => <Link to={pathOf(it)}>{nameOf(it)}</Link> },
  { title: "To", cell: (it) => it.version ?? "configuration" },
  { title: "State", cell: (it) => <Badge state={it.state} /> },
  { title: "Wave", cell: (it) => waveOf(it) },
  { title: "Done / all", cell: (it) => `${number(it.counts.succeeded)} / ${number(it.total)}`, right: true },
  { title: "Failed", cell: (it) => number(failures(it.counts)), right: true },
  {
    title: "Next",
    cell: ({ next }) =>
      next === null ? (
        "nothing is announced"
      ) : (
        <>
          {next.what}
          {next.at !== null && (
            <>
              , <Until at={next.at} />
            </>
          )}
        </>
      ),
  },
];

const waveOf = ({ wave, waveCount, waveName }: RolloutSummary): string =>
  wave === null ? "–" : `${wave + 1} of ${waveCount} ${waveName ?? ""}`;

const Running = ({ rows, total }: { rows: RolloutSummary[]; total: number }) =>
  rows.length === 0 ? (
    <p className="none">
      No rollout runs. A commit that changes the version of a fleet plans one. <Link to="/rollouts">All rollouts</Link>
    </p>
  ) : (
    <>
      <DataTable caption="Running rollouts" columns={COLUMNS} rows={rows} keyOf={pathOf} />
      {total > rows.length && (
        <p className="none">
          These are the newest {rows.length} of {number(total)}. <Link to="/rollouts?show=active">All that run</Link>
        </p>
      )}
    </>
  );
