/** Draws a time chart with uPlot. Loaded on demand, so that pages without a chart do not pay for it. */
import uPlot from "uplot";
import "uplot/dist/uPlot.min.css";
import { absolute, clock, type Zone } from "../../format/time.ts";
import { colorsOf, dashOf } from "./colors.ts";
import { incompleteSpans, isolatedPoints, stack, type ChartData, type Marker, type Values } from "./series.ts";

type Options = { zone: Zone; format: (value: number) => string; onHover: (index: number | null) => void };

const FONT_PX = 12;
const LABEL_ROWS = 3;
const WHOLE_STEPS = Array.from({ length: 13 }, (_, power) => [1, 2, 5].map((step) => step * 10 ** power)).flat();

/** Draws into `host` and follows its width. Returns the function that removes the chart. */
export function drawChart(host: HTMLElement, data: ChartData, options: Options): () => void {
  const measured = data.series.map(({ values }) => values);
  const drawn = data.stacked ? stack(measured) : measured;
  const plot = new uPlot(
    {
      width: host.clientWidth,
      height: data.height,
      ms: 1,
      ...(options.zone === "UTC" && { tzDate: (at: number) => uPlot.tzDate(new Date(at), "Etc/UTC") }),
      padding: [8, 28, 0, 0],
      legend: { show: false },
      cursor: { y: false, drag: { x: false, y: false }, points: { size: 6 } },
      scales: {
        x: { range: (_, min, max) => (min === max ? [min - 60_000, max + 60_000] : [min, max]) },
        y: { range: (_, min, max) => [Math.min(0, min), max > 0 ? max * 1.15 : 1] },
      },
      axes: axesOf(host, drawn, options),
      series: [{}, ...seriesOf(host, data, drawn)],
      bands: data.stacked ? drawn.slice(1).map((_, index) => ({ series: [index + 2, index + 1] })) : [],
      hooks: {
        draw: [(self) => drawIncomplete(self, host, data), (self) => drawMarkers(self, host, data.markers)],
        setCursor: [(self) => options.onHover(self.cursor.idx ?? null)],
      },
    },
    [[...data.times], ...drawn.map((values) => [...values])],
    host,
  );
  const observer = new ResizeObserver(() => {
    if (host.clientWidth !== plot.width) plot.setSize({ width: host.clientWidth, height: data.height });
  });
  observer.observe(host);
  return () => {
    observer.disconnect();
    plot.destroy();
  };
}

/** A canvas understands neither `var()` nor `light-dark()`, so an element computes the color. */
function resolveColor(host: HTMLElement, color: string): string {
  const probe = host.appendChild(document.createElement("span"));
  probe.style.color = color;
  const resolved = getComputedStyle(probe).color;
  probe.remove();
  return resolved;
}

const fontOf = (host: HTMLElement, scale = 1): string => `${FONT_PX * scale}px ${getComputedStyle(host).fontFamily}`;

function axesOf(host: HTMLElement, drawn: readonly Values[], { zone, format }: Options): uPlot.Axis[] {
  const common = { stroke: resolveColor(host, "var(--muted)"), font: fontOf(host), ticks: { show: false } };
  const isWhole = drawn.every((values) => values.every((value) => value === null || Number.isInteger(value)));
  // A date goes below its time, so that the labels at the edges are not cut off.
  const timeText = (at: number, step: number): string =>
    step < 3_600_000 ? clock(at, zone, step < 60_000) : absolute(at, Date.now(), zone).replace(/(.*) (\S+)$/, "$2\n$1");
  return [
    {
      ...common,
      size: (_plot, labels: string[] | null) => (labels?.some((it) => it.includes("\n")) === true ? 42 : 26),
      space: 90,
      grid: { show: false },
      values: (_plot, ticks, _axis, _space, step) => ticks.map((at) => timeText(at, step)),
    },
    {
      ...common,
      ...(isWhole && { incrs: WHOLE_STEPS }),
      grid: { stroke: resolveColor(host, "var(--line)"), width: 1 },
      values: (_plot, ticks) => ticks.map((value) => format(value)),
      // uPlot first asks for the size before it has labels.
      size: (_plot, labels: string[] | null) => 12 + 7.5 * Math.max(2, ...(labels ?? []).map((it) => it.length)),
    },
  ];
}

function seriesOf(
  host: HTMLElement,
  { series, stacked, stepped }: ChartData,
  drawn: readonly Values[],
): uPlot.Series[] {
  const steps = stepped ? uPlot.paths.stepped?.({ align: 1 }) : undefined;
  return colorsOf(series).map((color, index) => {
    const stroke = resolveColor(host, color);
    const tint = stroke.replace("rgb(", "rgba(").replace(")", ", 0.1)");
    return {
      stroke,
      // A stacked series has no outline, which would be visible even where its value is zero.
      ...(stacked
        ? { width: 0, fill: stroke }
        : { width: 2, dash: dashOf(index).map((length) => length * uPlot.pxRatio) }),
      ...(!stacked && series.length === 1 && { fill: tint }),
      ...(steps !== undefined && { paths: steps }),
      points: { show: false, size: 6, fill: stroke, filter: isolatedPoints(drawn[index] ?? []) },
    };
  });
}

/** Fades the lines but does not hide them, because a real loss can fall into the same time. */
function drawIncomplete(plot: uPlot, host: HTMLElement, data: ChartData): void {
  const [{ ctx, bbox }, scale] = [plot, uPlot.pxRatio];
  const bottom = bbox.top + bbox.height;
  const [veil, ink] = [resolveColor(host, "var(--surface)"), resolveColor(host, "var(--muted)")];
  for (const span of incompleteSpans(data)) {
    const [left = 0, right = 0] = span.map((at) => plot.valToPos(at, "x", true));
    ctx.save();
    ctx.beginPath();
    ctx.rect(left, bbox.top, right - left, bbox.height);
    ctx.clip();
    Object.assign(ctx, { fillStyle: veil, strokeStyle: ink, lineWidth: scale, globalAlpha: 0.65 });
    ctx.fill();
    ctx.beginPath();
    for (let x = left - bbox.height; x < right; x += 8 * scale) {
      ctx.moveTo(x, bottom);
      ctx.lineTo(x + bbox.height, bbox.top);
    }
    ctx.setLineDash([]);
    ctx.globalAlpha = 0.25;
    ctx.stroke();
    Object.assign(ctx, {
      fillStyle: ink,
      font: fontOf(host, scale),
      textAlign: "center",
      textBaseline: "bottom",
      globalAlpha: 1,
    });
    if (ctx.measureText("incomplete").width < right - left)
      ctx.fillText("incomplete", (left + right) / 2, bottom - 4 * scale);
    ctx.restore();
  }
}

/** A label that would overlap the one before it moves down a row, and is left out below the last row. */
function drawMarkers(plot: uPlot, host: HTMLElement, markers: readonly Marker[]): void {
  const { ctx, bbox } = plot;
  const scale = uPlot.pxRatio;
  const rowEnds: number[] = [];
  ctx.save();
  ctx.strokeStyle = ctx.fillStyle = resolveColor(host, "var(--muted)");
  ctx.font = fontOf(host, scale);
  ctx.textAlign = "left";
  ctx.textBaseline = "top";
  ctx.lineWidth = scale;
  ctx.setLineDash([3 * scale, 3 * scale]);
  for (const { at, label } of markers.toSorted((a, b) => a.at - b.at)) {
    const x = Math.round(plot.valToPos(at, "x", true));
    if (x < bbox.left - 1 || x > bbox.left + bbox.width + 1) continue;
    ctx.beginPath();
    ctx.moveTo(x, bbox.top);
    ctx.lineTo(x, bbox.top + bbox.height);
    ctx.stroke();
    const width = ctx.measureText(label).width + 8 * scale;
    const left = x + width > bbox.left + bbox.width ? x - width : x;
    const free = rowEnds.findIndex((end) => end <= left);
    const row = free === -1 ? rowEnds.length : free;
    if (row >= LABEL_ROWS) continue;
    rowEnds[row] = left + width;
    ctx.fillText(label, left + 4 * scale, bbox.top + row * (FONT_PX + 2) * scale);
  }
  ctx.restore();
}
