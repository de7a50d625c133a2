/** Values over time. The legend shows the latest values, or those under the pointer. */
import { useEffect, useEffectEvent, useRef, useState } from "react";
import { serverNow, useZone } from "../app/clock.ts";
import { useIsDark } from "../app/media.ts";
import { absolute } from "../format/time.ts";
import { colorsOf, dashOf } from "./chart/colors.ts";
import { describeSeries, valueText, type ChartData } from "./chart/series.ts";
import css from "./styles/chart.module.css";

type Format = (value: number) => string;
type Props = Pick<ChartData, "times" | "series"> & Partial<ChartData> & { label: string; format: Format };

export function TimeChart(props: Props) {
  const { label, times, series, format, stacked = false, stepped = false, markers = [], height = 180 } = props;
  const { incomplete = [] } = props;
  const zone = useZone();
  const { host, hovered, hasFailed } = usePlot(
    { times, series, stacked, stepped, markers, incomplete, height },
    format,
  );
  const timeText = (at: number | undefined): string => (at === undefined ? "" : absolute(at, serverNow(), zone, true));
  if (times.length === 0) return <p className="none">{label}: no data yet.</p>;
  const description = [
    `${label}, ${timeText(times[0])} to ${timeText(times.at(-1))}`,
    ...series.map((it) => describeSeries(it, format)),
    ...markers.map((it) => `${it.label} at ${timeText(it.at)}`),
    ...(incomplete.includes(true) ? ["Some periods are incomplete"] : []),
  ].join(". ");
  const index = hovered ?? times.length - 1;
  const colors = colorsOf(series);
  return (
    <div className={css.chart}>
      {hasFailed ? (
        <p>The chart could not be loaded. {description}.</p>
      ) : (
        <div ref={host} className={css.plot} style={{ height }} role="img" aria-label={description} />
      )}
      <ul className={css.legend}>
        {series.map(({ label: name, values }, position) => (
          <li key={name}>
            <svg className={css.line} viewBox="0 0 20 10" aria-hidden="true" style={{ stroke: colors[position] }}>
              <path
                d="M0 5h20"
                strokeWidth={stacked ? 10 : 2.5}
                strokeDasharray={stacked ? "" : dashOf(position).join(" ")}
              />
            </svg>
            <span>{name}</span>{" "}
            <b>
              {incomplete[index] === true && values[index] !== null && "at least "}
              {valueText(values[index], format)}
            </b>
          </li>
        ))}
        <li className={css.moment}>at {timeText(times[index])}</li>
      </ul>
    </div>
  );
}

function usePlot(data: ChartData, format: Format) {
  const host = useRef<HTMLDivElement>(null);
  const [hovered, setHovered] = useState<number | null>(null);
  const [plot, setPlot] = useState<typeof import("./chart/plot.ts") | "failed">(); // oxlint-disable-line typescript/consistent-type-imports -- the module itself is the value
  const zone = useZone();
  const isDark = useIsDark();
  useEffect(() => {
    import("./chart/plot.ts").then(setPlot, () => setPlot("failed"));
  }, []);
  const draw = useEffectEvent(() =>
    host.current === null || typeof plot !== "object"
      ? undefined
      : plot.drawChart(host.current, data, { zone, format, onHover: setHovered }),
  );
  // Callers build new arrays on every render, so the content decides whether to redraw.
  const content = JSON.stringify(data);
  useEffect(() => {
    setHovered(null);
    return draw();
  }, [plot, content, zone, isDark]);
  return { host, hovered, hasFailed: plot === "failed" };
}
