// How uPlot draws the dashboard's charts.
import uPlot from "uplot";

export interface Series {
  label: string;
  color: string; // a class of styles/charts.css
  values: (number | null)[];
}

export interface Plotted {
  timesMs: number[];
  series: Series[];
  format: (value: number | null | undefined) => string;
  /** Draws stacked bars of this width in place of lines. */
  barMs?: number;
  marksMs?: number[];
  onSelect?: (fromMs: number, toMs: number) => void;
}

/** A canvas cannot read CSS, so an element is asked for the colour of a class. */
function colorOf(className: string): string {
  const probe = document.body.appendChild(Object.assign(document.createElement("i"), { className }));
  const { color } = getComputedStyle(probe);
  probe.remove();
  return color;
}

/** The series are reversed, so that a stack's lower parts are painted over its higher ones. */
export function plotData({ timesMs, series, barMs }: Plotted): uPlot.AlignedData {
  let tops: number[] = [];
  const rows = series.map(({ values }) =>
    barMs ? (tops = values.map((value, at) => (value ?? 0) + (tops[at] ?? 0))) : values,
  );
  return [timesMs, ...rows.reverse()];
}

function timeLabel(ms: number, stepMs: number): string {
  const date = new Date(ms);
  const clock = date.toISOString().slice(11, stepMs < 60_000 ? 19 : 16);
  return clock === "00:00"
    ? date.toLocaleDateString("en-US", { month: "short", day: "numeric", timeZone: "UTC" })
    : clock;
}

const MARK_PX = 5;

/** Marks stand under the time axis, so that they hide no line, however many there are. */
function drawMarks(plot: uPlot, marksMs: number[], color: string) {
  const { ctx, bbox } = plot;
  const [size, top] = [MARK_PX * devicePixelRatio, bbox.top + bbox.height + devicePixelRatio];
  ctx.save();
  ctx.fillStyle = color;
  ctx.beginPath();
  for (const x of marksMs.map((ms) => plot.valToPos(ms, "x", true))) {
    if (x < bbox.left || x > bbox.left + bbox.width) continue;
    ctx.moveTo(x, top);
    ctx.lineTo(x + size, top + size * 1.4);
    ctx.lineTo(x - size, top + size * 1.4);
  }
  ctx.fill();
  ctx.restore();
}

/** Bars of whole numbers get no label such as 0.25. */
const isCounted = ({ barMs, series }: Plotted) =>
  barMs && series.every(({ values }) => values.every((value) => Number.isInteger(value ?? 0)));

const VALUE_STEPS = Array.from({ length: 28 }, (_, at) => at - 12).flatMap((power) =>
  [1, 2, 2.5, 5].map((digits) => Number(`${digits}e${power}`)),
);

const TICK_STEPS_MS = [1, 5, 15, 30, 60, 120, 300, 900, 1800, 3600, 10_800, 21_600, 43_200]
  .concat([1, 2, 7, 14, 30, 90, 365, 3650].map((days) => days * 86_400))
  .map((seconds) => seconds * 1000);

/** `current` gives the latest data, as a plot outlives many. */
export function plotOptions(
  current: () => Plotted,
  width: number,
  height: number,
  onCursor: (index: number | null) => void,
): uPlot.Options {
  const { series, barMs = 0, onSelect } = current();
  const muted = colorOf("muted");
  const axis = { stroke: muted, font: `11px ${getComputedStyle(document.body).fontFamily}`, ticks: { show: false } };

  function drawn({ color }: Series): uPlot.Series {
    const stroke = colorOf(color);
    if (barMs)
      return { fill: stroke, width: 0, paths: uPlot.paths.bars?.({ size: [0.75, 64] }), points: { show: false } };
    // A value between two gaps has no line, and so gets a point.
    const lone = (plot: uPlot, index: number) =>
      [...(plot.data[index] ?? [])].flatMap((value, at, all) =>
        value != null && all[at - 1] == null && all[at + 1] == null ? [at] : [],
      );
    return {
      stroke,
      fill: stroke.replace(")", ", 0.08)"),
      width: 1.75,
      points: { show: false, filter: lone, fill: stroke },
    };
  }

  function select(plot: uPlot) {
    const { left, width } = plot.select;
    if (width > 4)
      current().onSelect?.(plot.posToVal(left, "x") + barMs / 2, plot.posToVal(left + width, "x") + barMs / 2);
  }

  return {
    width,
    height,
    legend: { show: false },
    cursor: {
      y: false,
      points: { show: false },
      drag: { x: Boolean(onSelect), setScale: false },
      sync: { key: "time" },
    },
    scales: {
      x: {
        time: false,
        range: () => [
          (current().timesMs[0] ?? 0) - (barMs || 1000) / 2,
          (current().timesMs.at(-1) ?? 0) + (barMs || 1000) / 2,
        ],
      },
      y: { range: (_plot, _least, most) => [0, most * 1.1 || 1] },
    },
    axes: [
      {
        ...axis,
        size: 28,
        gap: 10,
        space: 72,
        grid: { show: false },
        incrs: TICK_STEPS_MS.filter((ms) => ms >= barMs),
        values: (_plot, ticks, _axis, _space, stepMs) => ticks.map((ms) => timeLabel(ms, stepMs)),
      },
      {
        ...axis,
        size: (_plot, labels: string[] | null) => 14 + 7 * Math.max(4, ...(labels ?? []).map(({ length }) => length)),
        grid: { stroke: colorOf("grid-line"), width: 1 },
        // A step is at most 2.5 times the one before it, so even a flat chart gets a label above 0.
        space: (_plot, _axis, _least, _most, heightPx) => Math.min(30, heightPx / 3),
        incrs: () => (isCounted(current()) ? VALUE_STEPS.filter(Number.isInteger) : VALUE_STEPS),
        values: (_plot, ticks) => ticks.map((tick) => current().format(tick)),
      },
    ],
    series: [{}, ...series.map(drawn).reverse()],
    hooks: {
      setCursor: [(plot) => onCursor(plot.cursor.idx ?? null)],
      setSelect: [select],
      draw: [(plot) => drawMarks(plot, current().marksMs ?? [], muted)],
    },
  };
}
