/** Data flow before and after the change: a wave's updated hosts beside its comparison hosts. */
import { useQuery } from "@tanstack/react-query";
import { useState } from "react";
import type { Rollout } from "../../../api/api-types.ts";
import { readRollout } from "../../../api/reads.ts";
import { isFinal, plural } from "../../../format/counts.ts";
import { Badge } from "../../../ui/status.tsx";
import { Since, Until } from "../../../ui/time.tsx";
import { flowRows, type Comparison } from "./flow-rows.ts";
import { flowVerdicts, type WaveFlow } from "./verdicts.ts";
import css from "./evidence.module.css";

/** The rollout is polled, because no event announces new data flow figures. */
const REFRESH_MS = 15_000;

export const DataFlow = ({ rollout }: { rollout: Rollout }) => (
  <div className={css.stack}>
    {rollout.forecasts?.map(({ message }) => (
      <p key={message} className="break">
        <strong>Effect</strong> on {message}
      </p>
    ))}
    <WaveFigures rollout={rollout} />
  </div>
);

/** Shows the latest wave that has a data flow check, until the user picks another. */
function WaveFigures({ rollout }: { rollout: Rollout }) {
  const [chosen, choose] = useState<number>();
  const isMeasuring = rollout.checksDataFlow && !isFinal(rollout);
  useQuery({ ...readRollout(rollout.fleet, rollout.n), refetchInterval: isMeasuring && REFRESH_MS });
  const waves = rollout.waves.filter(({ dataFlow }) => dataFlow !== undefined);
  const wave = waves.find(({ k }) => k === chosen) ?? waves.at(-1);
  if (wave?.dataFlow === undefined)
    return (
      <p className="muted">
        {rollout.checksDataFlow
          ? "No host has been checked."
          : "Not checked: this rollout was planned without a data flow gate."}
      </p>
    );
  const flow = wave.dataFlow;
  return (
    <div className={css.stack}>
      <div className={css.line}>
        {waves.length === 1 ? (
          <span className="muted">Wave {wave.name}</span>
        ) : (
          <select aria-label="Data flow of wave" value={wave.k} onChange={({ target }) => choose(Number(target.value))}>
            {waves.map(({ k, name }) => (
              <option key={k} value={k}>
                Wave {name}
              </option>
            ))}
          </select>
        )}
        {flowVerdicts(flow).map(({ state, text }) => (
          <Badge key={text} state={state} label={text} />
        ))}
      </div>
      {flow.finding !== "" && <p className="break">{flow.finding}</p>}
      {flow.error !== undefined && <p className="break">Exporter error: {flow.error}</p>}
      {flow.returnsAt !== undefined && (
        <p>
          Unless someone answers the hold, the host is reverted at <Until at={flow.returnsAt} />.
        </p>
      )}
      {flow.noReturn !== undefined && <p className="break">{flow.noReturn}.</p>}
      {flow.notablyUntested !== undefined && flow.notablyUntested.length > 0 && (
        <p className="break">
          <strong>Untested:</strong> no changed host has passed its check with {flow.notablyUntested.join("; ")}.
        </p>
      )}
      <FlowTable flow={flow} />
    </div>
  );
}

function FlowTable({ flow }: { flow: WaveFlow }) {
  const { updated, others } = flow;
  if (updated === null) return <p className="muted">No updated host has figures from before and after the change.</p>;
  const rows = flowRows(flow);
  if (rows.length === 0) return <p className="muted">No traffic was measured.</p>;
  return (
    <table className={css.table}>
      <caption>
        Before (upper bar) → after the change (lower bar). Rates are sums over the hosts.
        {others === null && " There are no other hosts to compare with."}
      </caption>
      <thead>
        <tr>
          <th scope="col">Figure</th>
          <th scope="col">{plural(updated.hosts, "updated host")}</th>
          {others !== null && <th scope="col">{plural(others.hosts, "other host")}</th>}
        </tr>
      </thead>
      <tbody>
        {rows.map((row) => (
          <tr key={row.label}>
            <th scope="row">{row.label}</th>
            <Cell comparison={row.updated} />
            {others !== null && <Cell comparison={row.others} />}
          </tr>
        ))}
      </tbody>
      <tfoot>
        <tr>
          <th scope="row">Measured</th>
          <Age at={updated.measuredAt} />
          {others !== null && <Age at={others.measuredAt} />}
        </tr>
      </tfoot>
    </table>
  );
}

function Cell({ comparison }: { comparison: Comparison | null }) {
  if (comparison === null) return <td className="muted">Not measured</td>;
  const { before, after, full, text, change } = comparison;
  if (before === 0 && after === 0) return <td className="muted">None</td>;
  const width = (value: number): string => `${Math.min(100, (100 * value) / full)}%`;
  return (
    <td>
      <div className={css.figure}>
        <span>{text}</span> <strong>{change}</strong>
      </div>
      <div className={css.bars} aria-hidden="true">
        <span style={{ width: width(before) }} />
        <span style={{ width: width(after) }} />
      </div>
    </td>
  );
}

const Age = ({ at }: { at: string | undefined }) => <td>{at === undefined ? "Unknown" : <Since at={at} seconds />}</td>;
