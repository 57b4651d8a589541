import { ExportCsv } from "../components/actions";
import { Chart } from "../components/chart";
import { Filters, RangePicker } from "../components/filters";
import { Card, Facts, Loaded, Notice, Page } from "../components/layout";
import { type Column, Table, moneyColumn, numberColumn } from "../components/table";
import { Bar, Money } from "../components/values";
import type { Field } from "../lib/fields";
import { FORECAST_BASIS_MS, monthEndUsd } from "../lib/forecast";
import { DAY_MS, compact, count, day, iso, percent, roundedUsd, sentence } from "../lib/format";
import { useGet } from "../lib/hooks";
import { type Nusd, approximateUsd } from "../lib/money";
import type { Savings, Spend } from "../lib/objects";
import { STEPS_MS, boundMs, everyStep, inZone, spanMs, stepClockMs, useRange, useZoned } from "../lib/ranges";
import { groupLabel, useReceiptFilters } from "../lib/receipt_filters";
import { type Query, pageUrl, param, withQuery } from "../lib/router";
import { fromClock, zoneName } from "../lib/zone";

const DIMENSIONS =
  "model provider key team workspace user run project endpoint tag api status error_code cache fallback day hour".split(
    " ",
  );
const GROUPING: Field[] = [
  { path: "by", label: "Group by", kind: "select", choices: DIMENSIONS },
  { path: "then", label: "Then by", kind: "select", choices: DIMENSIONS, placeholder: "Nothing" },
];
const PATH = "/admin/spend/breakdown";
const ROWS_MAX = 65_536;
const NAMED_SERIES = 5;

interface Row extends Spend {
  name: string | null;
  then: string | null;
  user_name?: string;
}

interface Breakdown {
  data: Row[];
  total: Spend;
  has_more: boolean;
}

interface View {
  by: string;
  then: string;
  query: Query;
}

const rowLabel = (dimension: string, row: Row, member: "name" | "then") =>
  dimension === "user" && row.user_name ? row.user_name : groupLabel(dimension, row[member]);

function Forecast({ query }: View) {
  const nowMs = Date.now();
  const since = day(Math.min(new Date(nowMs).setUTCDate(1), nowMs - FORECAST_BASIS_MS));
  const hours = useGet<Breakdown>(withQuery(PATH, { ...query, by: "hour", since, until: null }));
  const spent = hours.data?.data.map((row) => ({ startMs: stepClockMs(row.name), usd: approximateUsd(row.spend_usd) }));
  return (
    <span
      aria-busy={hours.loading}
      title={hours.error?.message ?? "The month so far in UTC, and its rest at the last week's rate"}
    >
      {roundedUsd(monthEndUsd(spent ?? [], nowMs))}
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

function Timeline({ by, then, query }: View) {
  const step = [by, then].find((dimension) => dimension in STEPS_MS) ?? (spanMs(query) <= 2 * DAY_MS ? "hour" : "day");
  const stepMs = STEPS_MS[step] ?? DAY_MS;
  const split = [by, then].find((dimension) => !(dimension in STEPS_MS));
  const timeline = useZoned<Breakdown>(PATH, { ...query, by: step, then: split, limit: ROWS_MAX });
  return (
    <Loaded from={timeline}>
      {({ data, has_more }) =>
        data.some((row) => row.spend_usd) && (
          <Chart
            title={`Spend by ${step}`}
            about={has_more ? `Only the most expensive ${count(ROWS_MAX)} parts are drawn.` : undefined}
            barMs={stepMs}
            format={roundedUsd}
            {...stack(data, stepMs, (row) => (split ? rowLabel(split, row, "then") : "Spend"))}
          />
        )
      }
    </Loaded>
  );
}

/** The first and the last day or hour may reach beyond the range. */
function narrowed(query: Query, dimension: string, name: string | null): Query {
  const stepMs = STEPS_MS[dimension];
  if (!stepMs) return { ...query, [dimension]: name };
  const [startMs, endMs] = [fromClock(stepClockMs(name)), fromClock(stepClockMs(name) + stepMs)];
  return {
    ...query,
    since: boundMs(query.since) > startMs ? query.since : iso(startMs),
    until: boundMs(query.until) < endMs ? query.until : iso(endMs),
  };
}

function Rows({ by, then, query, data, total, has_more }: View & Breakdown) {
  const share = (row: Row) => Number(row.spend_usd) / Number(total.spend_usd);
  const nameColumn = (dimension: string, member: "name" | "then"): Column<Row> => ({
    title: sentence(dimension),
    sortBy: (row) => rowLabel(dimension, row, member),
    cell(row) {
      const text = rowLabel(dimension, row, member);
      if (row.name === null || row[member] === null) return text;
      return <a href={pageUrl("receipts", narrowed(narrowed(query, by, row.name), dimension, row[member]))}>{text}</a>;
    },
  });
  return (
    <Card
      title="Breakdown"
      about={[by, then].includes("tag") && "A call counts for each of its tags, and once in the total."}
      actions={<ExportCsv path={withQuery(PATH, inZone({ ...query, by, then, limit: ROWS_MAX }))} name="spend" />}
    >
      {has_more && (
        <Notice>
          These are the most expensive {count(data.length)} rows. The export has up to {count(ROWS_MAX)}.
        </Notice>
      )}
      <Table<Row>
        label="Breakdown"
        rows={data}
        empty="Nothing was spent in this range."
        columns={[
          nameColumn(by, "name"),
          Boolean(then) && nameColumn(then, "then"),
          {
            title: "Share",
            cell: (row) => (
              <div class="share">
                <Bar share={share(row)} />
                {percent(share(row))}
              </div>
            ),
          },
          numberColumn("Requests", (row) => row.requests),
          numberColumn("Tokens in", (row) => row.prompt_tokens),
          numberColumn("Tokens out", (row) => row.completion_tokens),
          moneyColumn("Spend", (row) => row.spend_usd),
          moneyColumn("Saved", (row) => row.savings_usd),
        ]}
      />
    </Card>
  );
}

function SavingsParts({ of }: { of: Savings }) {
  return (
    <Card title="Savings" about="These parts add up to what was saved. Routing counts only where the gateway chose.">
      <Facts
        of={{
          Routing: <Money of={of.routing_savings_usd} />,
          "Cost of routing": <Money of={-of.routing_cost_usd} />,
          "Cache hits": <Money of={of.cache_savings_usd} />,
          "Cost of the cache": <Money of={-of.cache_cost_usd} />,
          "Prompt cache": <Money of={of.prompt_cache_savings_usd} />,
        }}
      />
    </Card>
  );
}

export function Cost() {
  const filters = useReceiptFilters(["model", "key"]);
  const query = { ...filters.query, ...useRange() };
  const by = param("by") || "model";
  const then = param("then") === by ? "" : param("then");
  const view: View = { by, then, query };
  const breakdown = useZoned<Breakdown>(PATH, { ...query, by, then });
  return (
    <Page
      title="Cost"
      about={`Sums of the stored receipts. Days are in ${zoneName() ?? "UTC"}.`}
      actions={<RangePicker />}
    >
      <Filters fields={[...GROUPING, ...filters.fields]} more={filters.more} defaults={{ by }} />
      <Loaded from={breakdown}>
        {(found) => (
          <>
            <Facts
              tiles
              of={{
                Spend: <Money of={found.total.spend_usd} />,
                Requests: count(found.total.requests),
                Tokens: compact(found.total.prompt_tokens + found.total.completion_tokens),
                Saved: <Money of={found.total.savings_usd} />,
                "Forecast for this month": <Forecast {...view} />,
              }}
            />
            <Timeline {...view} />
            <SavingsParts of={found.total} />
            <Rows {...view} {...found} />
          </>
        )}
      </Loaded>
    </Page>
  );
}
