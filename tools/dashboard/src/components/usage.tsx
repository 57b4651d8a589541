// What the pages of a key, a team and a person share. A `subject` is the filter that selects its receipts.
import type { ComponentChildren } from "preact";
import { type Budget, budgetId } from "../lib/budgets";
import { type Field, fieldText, labelOf } from "../lib/fields";
import { NONE, compact, count, counted, percent, sentence, sum } from "../lib/format";
import { useGet, useList } from "../lib/hooks";
import { getPath } from "../lib/json";
import type { Receipt, Spend } from "../lib/objects";
import { useRange } from "../lib/ranges";
import type { Refusal } from "../lib/refusals";
import { type Query, pageUrl, withQuery } from "../lib/router";
import { type Tenants, boundTo } from "../lib/tenants";
import { zonedMinute } from "../lib/zone";
import { budgetColumns } from "./budgets";
import { SilentMembers } from "./cluster";
import { RangePicker } from "./filters";
import { groupOf, useGroups } from "./groups";
import { Card, Facts, Failure, Loaded, unpricedNote } from "./layout";
import { BREAKDOWN, type Breakdown, ROWS_MAX, type Row, Timeline } from "./spend";
import { type Column, Table, moneyColumn, numberColumn, textColumn } from "./table";
import { Bar, Money, ReceiptLink } from "./values";

export const useBreakdown = (query: Query) => useGet<Breakdown>(withQuery(BREAKDOWN, query));

export function useNewest(subject: Query) {
  const list = useList<Receipt>(withQuery("/admin/receipts", { ...subject, limit: 1 }), 1);
  return { ...list, receipt: list.rows[0] };
}

export function shareColumn(total: Spend): Column<Row> {
  const share = (row: Row) => Number(row.spend_usd) / Number(total.spend_usd);
  return {
    title: "Share",
    cell: (row) => (
      <div class="share">
        <Bar share={share(row)} />
        {percent(share(row))}
      </div>
    ),
  };
}

function Spent({ by, of, query }: { by: "model" | "key"; of: Breakdown; query: Query }) {
  const { link } = useGroups();
  return (
    <Card title={`Spend by ${by}`}>
      <div class="short">
        <Table<Row>
          label={`Spend by ${by}`}
          rows={of.data.filter(({ name }) => name)}
          empty={`No request reached a ${by} in this range.`}
          columns={[
            { title: sentence(by), cell: (row) => link(by, groupOf(row, by), { ...query, [by]: row.name }) },
            shareColumn(of.total),
            numberColumn("Requests", (row) => row.requests),
            moneyColumn("Spend", (row) => row.spend_usd),
          ]}
        />
      </div>
    </Card>
  );
}

function Errors({ rows, query }: { rows: Row[]; query: Query }) {
  return (
    <Card title="Errors by cause">
      <div class="short">
        <Table<Row>
          label="Errors by cause"
          rows={rows.toSorted((a, b) => b.requests - a.requests)}
          empty="No request failed in this range."
          columns={[
            {
              title: "Cause",
              cell: ({ name, then }) => (
                <a href={pageUrl("receipts", { ...query, error_code: name, status: then })}>{sentence(name ?? "")}</a>
              ),
            },
            { title: "Status", cell: ({ then }) => then },
            numberColumn("Requests", (row) => row.requests),
          ]}
        />
      </div>
    </Card>
  );
}

export function SpentByKey({ subject }: { subject: Query }) {
  const query = { ...subject, ...useRange() };
  return (
    <Loaded from={useBreakdown({ ...query, by: "key" })}>
      {(found) => <Spent by="key" of={found} query={query} />}
    </Loaded>
  );
}

const CLIENTS_SHOWN = 10;

/** Tells a thief's requests from the owner's. */
export function Clients({ subject }: { subject: Query }) {
  const query = { ...subject, ...useRange() };
  const clients = useBreakdown({ ...query, by: "address", then: "agent", limit: ROWS_MAX });
  const address = ({ name, then }: Row) =>
    name ? <a href={pageUrl("receipts", { ...query, address: name, agent: then })}>{name}</a> : "Not stored";
  return (
    <Card title="Addresses and clients" about="A client goes by its User-Agent, which it can choose freely.">
      <Loaded from={clients}>
        {({ data }) => (
          <Table<Row>
            label="Addresses and clients"
            rows={data}
            step={CLIENTS_SHOWN}
            empty="There was no request in this range."
            columns={[
              { ...textColumn("Address", ({ name }) => name), cell: address },
              textColumn("Client", ({ then }) => then),
              numberColumn("Requests", (row) => row.requests),
              moneyColumn("Spend", (row) => row.spend_usd),
            ]}
          />
        )}
      </Loaded>
    </Card>
  );
}

/** `children` stand between the totals and their details. */
export function Usage({
  subject,
  newest,
  children,
}: {
  subject: Query;
  newest: ReturnType<typeof useNewest>;
  children: ComponentChildren;
}) {
  const query = { ...subject, ...useRange() };
  const models = useBreakdown({ ...query, by: "model" });
  const causes = useBreakdown({ ...query, by: "error_code", then: "status" });
  const errors = causes.data?.data.filter(({ name }) => name) ?? [];
  const groups = useGroups();
  const { receipt } = newest;
  const total = models.data?.total;
  return (
    <>
      <div class="row">
        <RangePicker />
      </div>
      <div class="stack" aria-busy={causes.loading || newest.loading}>
        <Failure error={causes.error ?? newest.error} />
        <Facts
          tiles
          notes={{ Spend: unpricedNote(total) }}
          of={{
            Spend: <Money of={total?.spend_usd} />,
            Requests: <a href={pageUrl("receipts", query)}>{count(total?.requests)}</a>,
            Tokens: compact(total && total.prompt_tokens + total.completion_tokens),
            Errors: count(causes.data && sum(errors, (row) => row.requests)),
            "Last used": (
              <span class="last-used">
                {receipt ? (
                  <ReceiptLink id={receipt.request_id}>{zonedMinute(receipt.timestamp)}</ReceiptLink>
                ) : newest.data ? (
                  "No receipt"
                ) : (
                  NONE
                )}
              </span>
            ),
          }}
        />
      </div>
      {children}
      <Loaded from={models}>
        {(found) =>
          found.total.requests ? (
            <>
              <Timeline by="model" query={query} groups={groups} />
              <div class="columns">
                <Spent by="model" of={found} query={query} />
                <Errors rows={errors} query={query} />
              </div>
            </>
          ) : (
            <Card title="Usage">
              <p class="empty">There was no request in this range.</p>
            </Card>
          )
        }
      </Loaded>
    </>
  );
}

interface CoveringProps {
  from: { loading: boolean; error?: Error; data?: unknown };
  rows: Budget[];
  tenants: Tenants;
  refusals?: Refusal[];
  note?: string;
}

export function CoveringBudgets({ from, rows, tenants, refusals = [], note = "" }: CoveringProps) {
  const unseen =
    boundTo() === "team" ? " The workspace's and its tags' budgets apply too, but you cannot see them." : "";
  return (
    <Card title="Budgets" about={`A request has to fit each budget that covers it. ${note}${unseen}`}>
      <SilentMembers />
      <Loaded from={{ ...from, loading: from.loading || tenants.loading }}>
        {() => (
          <Table
            label="Budgets"
            rows={rows}
            rowKey={budgetId}
            empty="No budget here."
            columns={budgetColumns(rows, tenants, refusals)}
          />
        )}
      </Loaded>
    </Card>
  );
}

/** The gateway shows these values where nothing was set. */
const DEFAULTS: Record<string, unknown> = {
  "limits.tpm_counts_cached": true,
  queue_weight: 1,
  "alerts.webhook_format": "json",
};

function settingText(field: Field, object: object) {
  const value = getPath(object, field.path);
  if (value === DEFAULTS[field.path]) return null;
  if (typeof value === "bigint") return <Money of={value} />;
  if (typeof value === "boolean") return value ? "yes" : field.kind === "either" && "no";
  if (!Array.isArray(value)) return fieldText(field, object, {}).replace(/^(\d{4}-\d\d-\d\d)T/, "$1 ");
  if (field.kind === "rows") return value.length > 0 && counted(value.length, field.item ?? "row");
  if (field.kind === "set" && value.length === field.choices?.length) return "all";
  return field.placeholder === "*" && value.join() === "*"
    ? "all"
    : value.join(", ") || (field.placeholder === "*" && "none");
}

/** The values that a form would show, without those that are unset. */
export function SettingsCard(props: {
  title?: string;
  about?: string;
  first: Record<string, ComponentChildren>;
  fields: Field[];
  object: object;
  actions?: ComponentChildren;
}) {
  const { title = "Settings", about, first, fields, object, actions } = props;
  const set = Object.fromEntries(fields.map((field) => [labelOf(field), settingText(field, object)]));
  return (
    <Card title={title} about={about} actions={actions}>
      <div class="settings">
        <Facts of={{ ...first, ...set }} />
      </div>
    </Card>
  );
}
