// Spend over time, and the month's forecast.
import { FORECAST_BASIS_MS, monthEndUsd } from "../lib/forecast";
import { DAY_MS, count, day, iso, roundedUsd } from "../lib/format";
import { type Resource, useGet, useList } from "../lib/hooks";
import { type Nusd, approximateUsd } from "../lib/money";
import type { Spend } from "../lib/objects";
import { STEPS_MS, everyStep, monthClockMs, spanMs, stepClockMs, useZoned } from "../lib/ranges";
import { type Query, withQuery } from "../lib/router";
import { fromClock, toClock } from "../lib/zone";
import { Chart } from "./chart";
import { type Groups, groupOf } from "./groups";
import { Loaded } from "./layout";

export const BREAKDOWN = "/admin/spend/breakdown";
export const ROWS_MAX = 65_536;
const NAMED_SERIES = 5;

export interface Row extends Spend {
  name: string | null;
  then: string | null;
  user_name?: string;
}

export interface Breakdown {
  data: Row[];
  total: Spend;
  has_more: boolean;
  unanswered?: string[];
  expired_requests?: number;
}

export interface View {
  by: string;
  then?: string;
  query: Query;
  groups: Groups;
}

type DailyRow = Spend & Record<string, string | null>;

/** As a breakdown by `by` and `then`, but from the daily totals. They have UTC's days, and include nodes that are down. */
export function useDailyTotals(enabled: boolean, by: string, since: Query[string], then = ""): Resource<Breakdown> {
  const path = enabled
    ? withQuery("/admin/spend", { by, from: day(toClock(Date.parse(String(since)))), limit: 1000 })
    : null;
  const totals = useList<DailyRow>(path, Infinity);
  const rows = totals.rows.map((row) => ({ ...row, name: row[by] ?? null, then: row[then] ?? null }));
  const data = totals.data && { ...totals.data, data: rows.sort((a, b) => Number(b.spend_usd - a.spend_usd)) };
  return { ...totals, data: data as Breakdown | undefined };
}

/** A breakdown by day or hour. Expired receipts are summed by UTC's days, so it takes those if they miss less. */
function useSteps(query: Query): Resource<Breakdown> & { inUtcDays: boolean } {
  const zoned = useZoned<Breakdown>(BREAKDOWN, query);
  const missing = zoned.data?.expired_requests ?? 0;
  const days = useGet<Breakdown>(missing ? withQuery(BREAKDOWN, { ...query, by: "day" }) : null);
  const inUtcDays = missing > 0 && !!days.data && (days.data.expired_requests ?? 0) < missing;
  return inUtcDays ? { ...days, inUtcDays } : { ...zoned, loading: zoned.loading || days.loading, inUtcDays };
}

interface ForecastProps {
  query: Query;
  daily?: boolean; // It reads the daily totals, which take no filters.
  monthNusd?: Nusd; // With the month's spend so far, it reads only the last week.
}

export function Forecast({ query, daily = false, monthNusd }: ForecastProps) {
  const clockMs = toClock(Date.now());
  const [monthMs, weekMs] = [monthClockMs(clockMs, 0), Date.parse(day(clockMs - FORECAST_BASIS_MS))];
  const since = iso(fromClock(monthNusd === undefined ? Math.min(monthMs, weekMs) : weekMs));
  const hours = useSteps({ ...query, by: "hour", since, until: null });
  const days = useDailyTotals(daily, "day", since);
  const steps = daily ? days : hours;
  const spent = steps.data?.data.map((row) => ({ startMs: stepClockMs(row.name), usd: approximateUsd(row.spend_usd) }));
  const earlierNusd = steps.data && monthMs < weekMs ? (monthNusd ?? 0n) - steps.data.total.spend_usd : 0n;
  if (earlierNusd > 0n) spent?.push({ startMs: monthMs, usd: approximateUsd(earlierNusd) });
  return (
    <span
      aria-busy={steps.loading}
      title={steps.error?.message ?? "The month so far, and its rest at the last week's rate"}
    >
      {steps.data?.expired_requests ? "at least " : ""}
      {roundedUsd(monthEndUsd(spent ?? [], clockMs))}
    </span>
  );
}

/** One series for each of the most expensive names, and one for the rest. */
function stack(rows: Row[], stepMs: number, label: (row: Row) => string) {
  const clocksMs = everyStep(rows, stepMs);
  const totals = new Map<string | null, Nusd>();
  const paid = rows.filter((row) => row.spend_usd);
  for (const row of paid) totals.set(row.then, (totals.get(row.then) ?? 0n) + row.spend_usd);
  const names = [...totals]
    .sort((a, b) => Number(b[1] - a[1]))
    .slice(0, NAMED_SERIES)
    .map(([name]) => name);
  const labels = names
    .flatMap((name) => paid.find((row) => row.then === name) ?? [])
    .map(label)
    .concat(totals.size > names.length ? ["All others"] : []);
  const series = labels.map((label) => ({ label, values: clocksMs.map(() => 0n) }));
  for (const row of paid) {
    const values = (series[names.indexOf(row.then)] ?? series.at(-1))?.values ?? [];
    const at = (stepClockMs(row.name) - (clocksMs[0] ?? 0)) / stepMs;
    values[at] = (values[at] ?? 0n) + row.spend_usd;
  }
  return { timesMs: clocksMs.map(fromClock), series };
}

export function DailyTimeline({ since }: { since: string }) {
  return (
    <Loaded from={useDailyTotals(true, "day", since)}>
      {({ data }) => (
        <Chart title="Spend by day" barMs={DAY_MS} format={roundedUsd} {...stack(data, DAY_MS, () => "Spend")} />
      )}
    </Loaded>
  );
}

export function Timeline({ by, then, query, groups }: View) {
  const dimensions = then ? [by, then] : [by];
  const asked = dimensions.find((dimension) => dimension in STEPS_MS) ?? (spanMs(query) <= 2 * DAY_MS ? "hour" : "day");
  const split = dimensions.find((dimension) => !(dimension in STEPS_MS));
  const timeline = useSteps({ ...query, by: asked, then: split, limit: ROWS_MAX });
  const step = timeline.inUtcDays ? "day" : asked;
  const stepMs = STEPS_MS[step] ?? DAY_MS;
  return (
    <Loaded from={timeline}>
      {({ data, has_more }) =>
        data.some((row) => row.spend_usd) && (
          <Chart
            title={`Spend by ${step}${timeline.inUtcDays ? " (UTC)" : ""}`}
            about={has_more ? `Only the most expensive ${count(ROWS_MAX)} parts are drawn.` : undefined}
            barMs={stepMs}
            format={roundedUsd}
            {...stack(data, stepMs, (row) => (split ? groups.label(split, groupOf(row, step, split)) : "Spend"))}
          />
        )
      }
    </Loaded>
  );
}
