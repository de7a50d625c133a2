/** What each exporter of a fleet has sent over time, with failures and rollouts. */
import { useQuery } from "@tanstack/react-query";
import { Fragment, useState } from "react";
import type { Fleet } from "../../api/api-types.ts";
import { perSecond, SIGNAL_ITEMS } from "../../format/rates.ts";
import { Card } from "../../ui/card.tsx";
import { RangePicker } from "../../ui/fields/range-picker.tsx";
import { Read } from "../../ui/read.tsx";
import { TimeChart } from "../../ui/time-chart.tsx";
import { readFlowHistory, type FlowHistory } from "./fleet-queries.ts";
import { RolloutLink } from "./rollout-link.tsx";
import { endsOf, markersOf, seriesOf } from "./throughput-series.ts";
import css from "./fleet-page.module.css";

export function ThroughputChart({ fleet: { name, incident } }: { fleet: Fleet }) {
  // Default to 24 hours during an incident, which would be barely visible in a 30-day chart.
  const [hours, setHours] = useState(incident === undefined ? 720 : 24);
  const query = useQuery(readFlowHistory(name, hours));
  const picker = <RangePicker label="Throughput range" hours={hours} onChange={setHours} />;
  return (
    <Card id="throughput" title="Throughput by exporter" aside={picker}>
      <Read query={query} what="throughput history">
        {(history) => <Charts name={name} history={history} readAtMs={query.dataUpdatedAt || Infinity} />}
      </Read>
    </Card>
  );
}

const LINKED_ROLLOUTS = 10;

function Charts({ name, history, readAtMs }: { name: string; history: FlowHistory; readAtMs: number }) {
  const { signals, rollouts, stepSeconds } = history;
  if (signals.length === 0) return <p className="none">No traffic is recorded for this range yet.</p>;
  const times = endsOf(history, readAtMs);
  const markers = markersOf(history, times);
  return (
    <>
      {signals.map((it) => (
        <div key={it.signal} className={css.chart}>
          <h3>{SIGNAL_ITEMS[it.signal]}</h3>
          <TimeChart
            label={`${SIGNAL_ITEMS[it.signal]} per second by exporter`}
            times={times}
            series={seriesOf(it, signals)}
            markers={markers}
            format={perSecond}
            height={160}
          />
        </div>
      ))}
      <p className="muted">
        Each point is a {stepSeconds / 60}-minute average. A gap means that no host reported.
        {rollouts.length > 0 && (rollouts.length > LINKED_ROLLOUTS ? " Latest rollouts:" : " Rollouts:")}
        {rollouts.slice(-LINKED_ROLLOUTS).map(({ n }, index) => (
          <Fragment key={n}>
            {index === 0 ? " " : ", "}
            <RolloutLink fleet={name} n={n} />
          </Fragment>
        ))}
      </p>
    </>
  );
}
