// A chart over time, with the table behind it.
import { useLayoutEffect, useMemo, useRef, useState } from "preact/hooks";
import uPlot from "uplot";
import { DAY_MS, counted, dateTime, day } from "../lib/format";
import { type Nusd, approximateUsd } from "../lib/money";
import { theme } from "../lib/theme";
import { fromClock, inUtc, toClock, zoned } from "../lib/zone";
import { Card } from "./layout";
import { type Plotted, plotData, plotOptions } from "./plot";
import { type Column, Table, textColumn } from "./table";
import { Money } from "./values";

function Canvas({
  label,
  flat,
  plotted,
  onCursor,
}: {
  label: string;
  flat?: boolean;
  plotted: Plotted;
  onCursor: (index: number | null) => void;
}) {
  const holder = useRef<HTMLDivElement>(null);
  const plot = useRef<uPlot | null>(null);
  const current = useRef(plotted);
  current.current = plotted;

  useLayoutEffect(() => {
    const element = holder.current;
    if (!element) return;
    const made = (plot.current = new uPlot(
      plotOptions(() => current.current, element.clientWidth, element.clientHeight, onCursor),
      plotData(plotted),
      element,
    ));
    const observer = new ResizeObserver(() =>
      made.setSize({ width: element.clientWidth, height: element.clientHeight }),
    );
    observer.observe(element);
    return () => {
      observer.disconnect();
      made.destroy();
    };
  }, [theme.value, plotted.barMs, plotted.series.map(({ color }) => color).join()]);
  useLayoutEffect(() => plot.current?.setData(plotData(plotted)), [plotted.timesMs]);

  return <div ref={holder} class={flat ? "plot flat" : "plot"} role="img" aria-label={`Chart: ${label}`} />;
}

type Value = number | Nusd | null;

interface Mark {
  timeMs: number;
  label: string;
}

export interface ChartProps extends Omit<Plotted, "series" | "marksMs"> {
  title: string;
  about?: string;
  /** For a page whose table matters more. */
  flat?: boolean;
  /** Amounts stay exact in the legend and the table. */
  series: { label: string; color?: string; values: Value[] }[];
  /** Changes of settings. The legend names those near the pointer. */
  marks?: Mark[];
}

/** The share of the chart's width within which the pointer is at a mark. */
const MARK_REACH = 0.015;

function marksText(marks: Mark[], timesMs: number[], cursor: number | null) {
  const [firstMs = 0, lastMs = 0, atMs = NaN] = [timesMs[0], timesMs.at(-1), timesMs[cursor ?? -1]];
  // The pointer snaps to a point, which covers the time since the one before it.
  const reachMs = Math.max((lastMs - firstMs) * MARK_REACH, atMs - (timesMs[(cursor ?? 0) - 1] ?? atMs));
  const [latest, ...more] = marks.filter(({ timeMs }) => Math.abs(timeMs - atMs) <= reachMs).reverse();
  if (latest) return more.length ? `${latest.label}, and ${more.length} more` : latest.label;
  const shown = marks.filter(({ timeMs }) => timeMs >= firstMs).length;
  return shown ? counted(shown, "change") : "";
}

export function Chart({ title, about, flat, series, timesMs, marks = [], onSelect, ...style }: ChartProps) {
  // The plot gets clock times, so that its ticks fall on the zone's hours and days.
  const rest = {
    ...style,
    timesMs: useMemo(() => timesMs.map(toClock), [timesMs, inUtc.value]),
    marksMs: marks.map(({ timeMs }) => toClock(timeMs)),
    onSelect: onSelect && ((fromMs: number, toMs: number) => onSelect(fromClock(fromMs), fromClock(toMs))),
  };
  const [asTable, setAsTable] = useState(false);
  const [cursor, setCursor] = useState<number | null>(null);
  const time = (at: number) => ((rest.barMs ?? 0) >= DAY_MS ? day : dateTime)(rest.timesMs[at] ?? 0);
  const show = (value?: Value) => (typeof value === "bigint" ? <Money of={value} /> : rest.format(value));
  const marked = marksText(marks, timesMs, cursor);
  const columns = series.map(({ label, values }): Column<number> => ({
    title: label,
    right: true,
    cell: (at) => show(values[at]),
  }));
  const drawn = series.map(({ label, color, values }, index) => ({
    label,
    color: color ?? `series-${index}`,
    values: values.map((value) => (typeof value === "bigint" ? approximateUsd(value) : value)),
  }));
  return (
    <Card
      title={title}
      about={about}
      actions={
        <button type="button" class="quiet" aria-pressed={asTable} onClick={() => setAsTable(!asTable)}>
          Table
        </button>
      }
    >
      {asTable ? (
        <div class="short">
          <Table
            label={title}
            rows={[...rest.timesMs.keys()].reverse()}
            columns={[textColumn(zoned("Time"), time), ...columns]}
          />
        </div>
      ) : (
        <>
          <Canvas label={title} flat={flat} plotted={{ ...rest, series: drawn }} onCursor={setCursor} />
          <ul class="legend">
            {drawn.map(({ label, color }, index) => (
              <li>
                <i class={color} />
                {label} {cursor !== null && <b>{show(series[index]?.values[cursor])}</b>}
              </li>
            ))}
            {marked && (
              <li>
                <i class="mark" />
                {marked}
              </li>
            )}
            {cursor !== null && <li>{time(cursor)}</li>}
          </ul>
        </>
      )}
    </Card>
  );
}
